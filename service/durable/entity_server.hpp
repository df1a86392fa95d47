// The HTTP port at which programs in any language call durable entities (docs/http.md).
#pragma once

#include "service/durable/open_waits.hpp"
#include "service/durable/operation_route.hpp"
#include "service/durable/set_directory.hpp"
#include "service/durable/shared_reads.hpp"
#include "service/json_api/access_hooks.hpp"
#include "service/json_api/json_port.hpp"

#include <quorate/client.hpp>
#include <quorate/durable.hpp>
#include <quorate/result.hpp>

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace quorate::service {

/// No thread waits for a request: the server's thread starts it, and its callback responds.
///
/// Thread safety: `address` may be called from any thread.
class entity_server {
public:
  /// Serves the exposed messages of the sets, the operations, and `pages` at their paths. `store`
  /// must be a client obtained from a node. Errors: `invalid_argument`, `address_unusable`,
  /// `tls_unusable`.
  static result<std::unique_ptr<entity_server>> start(
    json_port_options port, const client& store, const port_reach& sets,
    const access_hooks& hooks = {}, const std::map<std::string, web::response>& pages = {},
    const served_operations& operations = {});

  entity_server(json_api api, const client& store, const port_reach& sets,
                const access_hooks& hooks);
  entity_server(const entity_server&) = delete;
  entity_server& operator=(const entity_server&) = delete;
  /// Ends all waits, stops listening, and waits for the responses to the requests in progress.
  ~entity_server() {
    drain();
  }

  /// Returns the numeric `host:port` of the listening socket.
  const std::string& address() const noexcept {
    return port_.address();
  }
  /// Like the destructor, but doesn't wait for a hook or an operation that no caller awaits.
  void drain() {
    waits_->close();
    port_.stop();
  }

private:
  json_route route_to(served_set set, const std::string& message, bool is_stream);
  void send(const json_call_ptr& call, served_set set, const std::string& message);
  void explain_failure(const json_call_ptr& call, const durable_entities& set,
                       const error& failure);
  void discover_route(const json_call_ptr& call);

  const std::shared_ptr<open_waits> waits_;
  const std::shared_ptr<shared_reads> shared_reads_ = std::make_shared<shared_reads>();
  set_directory directory_;
  json_router router_;
  json_port port_; ///< Declared last, because its requests use the other members.
};

} // namespace quorate::service
