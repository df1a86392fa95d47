// The route table of an HTTP port. A request passes these steps: the ingress rules, the route's
// method and content type, the access check, and the route's handler.
#pragma once

#include "platform/mutex.hpp"
#include "platform/task_pool.hpp"
#include "service/json_api/access_check.hpp"
#include "service/json_api/blocking_queue.hpp"
#include "service/json_api/json_call.hpp"

#include <quorate/client.hpp>

#include <atomic>
#include <chrono>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace quorate::service {

/// Thread safety: all methods may be called from any thread, and only `stop` blocks.
class json_router {
public:
  /// May block and throw. At the call's timeout, another thread may respond to the call.
  using access_hook = std::function<hook_decision(const json_call&)>;
  /// The cluster's users and roles, through a client obtained from a node, or else a hook.
  using access_source = std::variant<client, access_hook>;

  /// Each route is a lane of `threads`.
  json_router(json_api api, access_source access, const platform::pool_settings& threads);
  json_router(const json_router&) = delete;
  json_router& operator=(const json_router&) = delete;
  ~json_router() {
    stop();
  }

  /// Adds a route, unless it exists. A route without a path gets the requests that match no other.
  void add(json_route route);
  /// Adds a health check, before any request arrives. It needs no credentials, isn't counted, and
  /// has its own thread, so that other requests never delay it.
  void add_probe(const std::string& path, std::function<web::response()> probe);
  /// Returns false, and does nothing, unless the request has the path of a health check.
  bool accept_probe(const web::exchange_ptr& exchange);
  void accept(const web::exchange_ptr& exchange);
  /// Passes a call to another route, which needn't be in the table.
  void redirect(const json_call_ptr& call, json_route route);
  /// Calls `then` if the caller has access, and else responds with the denial. A stream calls this
  /// before each chunk; the hook is then asked at most once a second.
  void authorize(const json_call_ptr& call, std::function<void()> then);
  /// Runs a later step of a call on a thread, whatever the call's age. If the router is overloaded,
  /// responds with status 503 instead.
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
  std::optional<web::response> check_origin(const web::request& request) const;
  void dispatch(const json_call_ptr& call, route_ptr route);
  void log_exception(const std::exception& thrown) const;
  void ask_hook(const json_call_ptr& call, std::function<void()> then);
  std::optional<hook_decision> call_hook(const json_call& call) const;
  void submit(const json_call_ptr& call, blocking_queue::request step, std::function<void()> task);
  void refuse_as_late(json_call& call, web::response refusal);
  void run_handler(const json_call_ptr& call);

  const std::shared_ptr<const json_api> api_;
  const ingress_rules ingress_;
  std::map<std::string, std::function<web::response()>> probes_; ///< By path.
  mutable platform::mutex mutex_;
  std::vector<route_ptr> routes_ QUORATE_GUARDED_BY(mutex_); ///< In the order of their precedence.
  access_hook hook_;
  std::optional<access_check> access_; ///< Exists if there is no hook.
  blocking_queue threads_;
  std::atomic<std::chrono::steady_clock::time_point> next_overload_report_{};
  platform::task_pool probe_threads_;
};

} // namespace quorate::service
