// The shared parts of the HTTP APIs of queues, durable entities and the dashboard.
//
// Thread safety: functions without shared state.
#pragma once

#include "platform/task_thread.hpp"
#include "service/node_service.hpp"
#include "web/server.hpp"

#include <quorate/node_options.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>

namespace quorate::service {

/// The maximum number of concurrent requests that wait for a thread, or have one.
inline constexpr std::size_t json_requests_max = 1'024;

/// A port as the process's options define it.
struct port_settings {
  std::string option;    ///< The option with the address, such as `--api`.
  std::string address;   ///< May be `off`.
  tls_options own_tls{}; ///< From `OPTION-cert`, `OPTION-key` and `OPTION-ca`.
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

  /// Call once. Errors: `invalid_argument`, `address_unusable`, `tls_unusable`.
  result<void> listen(json_port_options port,
                      std::function<void(const web::exchange_ptr&)> on_request);
  /// Stops listening, and blocks until every admitted request has its response. Idempotent.
  void stop();

  /// Returns the numeric `host:port` of the listening socket.
  const std::string& address() const noexcept {
    return server_->address();
  }

private:
  std::chrono::milliseconds drain_timeout_{};
  platform::task_thread probe_thread_;
  std::optional<web::server> server_;
};

web::response json_error_response(int status, const std::string& message);
/// Returns the response for a failed authorization: 401, 403 or 503.
web::response json_access_error(const error& failure);
/// Returns the status for an error of the store: 400, 403, 409, 413 or 503.
int http_status_of(const error& failure);

/// Returns the response for a request that isn't a POST of JSON. That prevents cross-site request
/// forgery, because a web page of another origin can't send this content type.
std::optional<web::response> check_json_post(
  const web::request& request,
  web::response (*make_response)(int, const std::string&) = json_error_response);

/// Fails unless the port is off, is on loopback, has TLS, or may be insecure. Also loads its own
/// certificate. Errors: `invalid_argument`.
result<void> check_port_security(const port_settings& port, const node_options& node);
/// The same for `--dashboard-data`, whose port never has TLS.
result<void> check_dashboard_security(const process_options& process, const node_options& node);

} // namespace quorate::service
