// The route table of a JSON API. A request passes these steps: the ingress rules, the route's
// method and content type, the access check, and the route's handler.
#pragma once

#include "platform/task_pool.hpp"
#include "service/json_api/access_check.hpp"
#include "service/json_api/access_hooks.hpp"
#include "service/json_api/json_call.hpp"

#include <quorate/client.hpp>

#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

namespace quorate::service {

/// Thread safety: all methods may be called from any thread, and only `stop` blocks.
class json_router {
public:
  /// `store` must be a client obtained from a node. Each route is a lane of `threads`. `hooks`
  /// replace the access check, unless they are empty.
  json_router(json_api api, const client& store, platform::task_pool::limits threads,
              access_hooks hooks = {});
  json_router(const json_router&) = delete;
  json_router& operator=(const json_router&) = delete;
  ~json_router() {
    stop();
  }

  /// Adds a route, unless it exists. A route without a path gets the requests that match no other.
  void add(json_route route);
  void accept(const web::exchange_ptr& exchange);
  /// Passes a call to another route, which needn't be in the table.
  void redirect(const json_call_ptr& call, json_route route);
  /// Calls `then` if the caller has access, and else responds with the denial. A stream calls this
  /// before each chunk; the service's hooks are then asked at most once a second.
  void authorize(const json_call_ptr& call, std::function<void()> then);
  /// Runs `task` on a thread. If the router is overloaded, responds with status 503 instead.
  void run_blocking(const json_call_ptr& call, std::function<void()> task);
  /// Builds, counts and logs the response to a request that the server itself refuses.
  web::response refuse(int status, const std::string& message, const web::request& head) const;

  /// A handler's callbacks must pass this gate before they use the router or its owner.
  const std::shared_ptr<callback_gate>& gate() const noexcept {
    return api_->gate;
  }
  /// Waits for the running handlers, and starts no more. Idempotent.
  void stop();

private:
  using route_ptr = std::shared_ptr<const json_route>;

  route_ptr find_route(std::string_view path) const;
  void dispatch(const json_call_ptr& call, route_ptr route);
  void log_exception(const std::exception& thrown) const;
  void ask_hooks(const json_call_ptr& call, const std::function<void()>& then);
  void run_handler(const json_call_ptr& call);

  const std::shared_ptr<const json_api> api_;
  const ingress_rules ingress_;
  const access_hooks hooks_;
  mutable std::mutex mutex_;      ///< Guards `routes_`.
  std::vector<route_ptr> routes_; ///< In the order of their precedence.
  access_check access_;
  platform::task_pool threads_;
};

} // namespace quorate::service
