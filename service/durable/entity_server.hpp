// The HTTP port at which programs in any language call durable entities (docs/durable-http.md).
#pragma once

#include "service/durable/set_permits.hpp"
#include "service/json_port.hpp"

#include <quorate/client.hpp>
#include <quorate/durable.hpp>
#include <quorate/result.hpp>

#include <memory>
#include <string>
#include <vector>

namespace quorate::service {

/// No thread waits for a request: the server's thread starts it, and its callback responds.
///
/// Thread safety: `address` may be called from any thread.
class entity_server {
public:
  /// Serves the messages that the hosts `sets` expose; the hosts must outlive the server. `store`
  /// must be a client obtained from a node. Errors: `invalid_argument`, `address_unusable`,
  /// `tls_unusable`.
  static result<std::unique_ptr<entity_server>> start(
    json_port_options port, const client& store, const std::vector<const durable_entities*>& sets);

  entity_server(const client& store, const std::vector<const durable_entities*>& sets);
  entity_server(const entity_server&) = delete;
  entity_server& operator=(const entity_server&) = delete;
  /// Stops listening, and waits for the responses to the requests in progress.
  ~entity_server() = default;

  /// Returns the numeric `host:port` of the listening socket.
  const std::string& address() const noexcept {
    return port_.address();
  }

private:
  /// The path `/SET/KEY/MESSAGE`, whose key may contain slashes.
  struct route {
    const durable_entities* set;
    std::string message;
    std::string prefix;
    std::string suffix;
  };

  void accept(const web::exchange_ptr& exchange);
  web::response response_without_route(const web::request& request) const;

  std::vector<route> routes_;
  const std::string openapi_document_;
  set_permits permits_;
  json_port port_; ///< Declared last, because its requests use the other members.
};

} // namespace quorate::service
