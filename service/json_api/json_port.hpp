// The port of a JSON API: its options, its TLS, and its server.
//
// Thread safety: functions without shared state.
#pragma once

#include "service/http/server.hpp"
#include "service/json_api/json_router.hpp"

#include <quorate/node_options.hpp>
#include <quorate/result.hpp>
#include <quorate/service/node_service.hpp>

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>

namespace quorate::service {

/// A port as the process's options define it.
struct port_settings {
  std::string option;      ///< The option with the address, such as `--api`.
  std::string address;     ///< May be `off`.
  tls_options own_tls{};   ///< From `OPTION-cert`, `OPTION-key` and `OPTION-ca`.
  bool is_default = false; ///< Nobody has chosen the address.
};

port_settings queue_port_of(const process_options& process);

struct json_port_options {
  std::string address;
  /// The server's TLS and callbacks. With TLS, callers must present a certificate, or a password if
  /// auth is enabled.
  web::server_options server{};
  /// The longest time that the store may take for a request.
  std::chrono::milliseconds request_timeout = node_options{}.deadline;
  /// Answers `/readyz`, and decides when to drain. May be null; otherwise it must outlive the port.
  node_service* services = nullptr;
};

/// Returns the settings of the API that the metrics call `name`, for the router of this port.
json_api make_json_api(std::string name, repetition retry_rule, const json_port_options& port);

/// Returns the options of a port that the log and the metrics call `name`.
json_port_options make_port_options(const std::string& name, const port_settings& port,
                                    const node_options& settings, node& self,
                                    node_service& services);

/// The server of a JSON API. It also serves `GET /readyz`, without credentials.
///
/// Thread safety: `address` may be called from any thread.
class json_port {
public:
  json_port() = default;
  json_port(const json_port&) = delete;
  json_port& operator=(const json_port&) = delete;
  ~json_port() {
    stop();
  }

  /// Call once. `router` must outlive the port. Errors: `invalid_argument`, `address_unusable`,
  /// `tls_unusable`.
  result<void> listen(json_port_options port, json_router& router, std::size_t connections_max,
                      std::size_t body_bytes_max);
  /// Stops listening, and blocks until every admitted request has its response, or until the drain
  /// times out. Idempotent.
  void stop();

  /// Returns the numeric `host:port` of the listening socket.
  const std::string& address() const noexcept {
    return server_->address();
  }

private:
  std::chrono::milliseconds drain_timeout_{};
  std::optional<web::server> server_;
};

/// Returns whether a client's certificate from one of these CAs could pass as a peer's.
bool admits_clients_as_peers(const node_options& node, const std::string& client_ca_file);

/// Fails unless the port is off, is on loopback, has TLS, or may be insecure. A node with TLS opens
/// no plaintext port by default. Also loads the port's own certificate. Errors: `invalid_argument`.
result<void> check_port_security(const port_settings& port, const node_options& node);
/// The same for `--dashboard-data`, whose port never has TLS.
result<void> check_dashboard_security(const process_options& process, const node_options& node);

} // namespace quorate::service
