// The shared parts of the HTTP APIs of queues, durable entities and the dashboard.
//
// Thread safety: functions without shared state.
#pragma once

#include "web/server.hpp"

#include <quorate/node_options.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace quorate::service {

/// The maximum number of concurrent requests that wait for a thread, or have one.
inline constexpr std::size_t json_requests_max = 1'024;
/// How long a stopping server waits for its responses to be sent.
inline constexpr std::chrono::seconds json_port_stop_timeout{5};

struct json_port_options {
  std::string address;
  /// With TLS, callers must present a certificate of the cluster, or a password if auth is enabled.
  tls_options tls{};
  /// Reports that the port's byte budget was exhausted. Must not block.
  std::function<void(const error&)> on_overload{};
  /// See `web::server_options`.
  std::function<void(std::vector<certificate_in_use>)> on_certificates{};
};

/// Returns the options of a server, except its `on_request`.
web::server_options server_options_of(json_port_options port);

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

/// Fails unless the address, which the option `name` has set, is loopback, has TLS, or may be
/// insecure. Errors: `invalid_argument`.
result<void> check_port_security(const std::string& name, const std::string& address,
                                 const node_options& node);
/// The same for `--dashboard-data`, whose port never has TLS.
result<void> check_dashboard_security(const process_options& process, const node_options& node);

} // namespace quorate::service
