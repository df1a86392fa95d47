#include "service/json_port.hpp"

#include "service/render.hpp"
#include "web/ascii.hpp"
#include "web/http_authorizer.hpp"

#include <quorate/endpoint.hpp>
#include <quorate/error_kind.hpp>

#include <utility>

namespace quorate::service {

namespace {

bool is_exposed_without_consent(const std::string& address, const node_options& node) {
  const auto listen = parse_endpoint(address);
  return listen && !is_loopback(*listen) && !node.insecure;
}

} // namespace

web::server_options server_options_of(json_port_options port) {
  web::server_options out;
  out.listen = std::move(port.address);
  out.tls = std::move(port.tls);
  out.allows_anonymous = true;
  out.limits.connections_max = 2 * json_requests_max;
  out.limits.body_bytes_max = std::size_t{7} << 20; // 1 MiB, even if JSON escapes every byte.
  out.limits.request_timeout = std::chrono::seconds{30};
  out.make_error_response = json_error_response;
  out.on_overload = std::move(port.on_overload);
  out.on_certificates = std::move(port.on_certificates);
  return out;
}

web::response json_error_response(int status, const std::string& message) {
  return {status, "application/json", error_json(status, message), {}};
}

web::response json_access_error(const error& failure) {
  auto out = web::access_error_response(failure);
  out.content_type = "application/json";
  out.body = error_json(failure);
  return out;
}

int http_status_of(const error& failure) {
  const auto kind = kind_of(failure.code);
  return failure.code == errc::value_too_large       ? 413
         : failure.code == errc::precondition_failed ? 409
         : kind == error_kind::invalid_request       ? 400
         : kind == error_kind::unauthorised          ? 403
                                                     : 503;
}

std::optional<web::response> check_json_post(const web::request& request,
                                             web::response (*make_response)(int,
                                                                            const std::string&)) {
  if (request.method != "POST") {
    auto out = make_response(405, "Only POST is supported.");
    out.fields.emplace_back("Allow", "POST");
    return out;
  }
  if (!web::starts_with_ignoring_case(request.field("Content-Type"), "application/json"))
    return make_response(415, "Send Content-Type: application/json.");
  return std::nullopt;
}

result<void> check_port_security(const std::string& name, const std::string& address,
                                 const node_options& node) {
  if (node.tls.wanted() || !is_exposed_without_consent(address, node))
    return {};
  const auto* cause = node.tls_secret_file.empty() ? "that port has no TLS"
                                                   : "--tls-secret doesn't secure that port";
  return make_error(errc::invalid_argument,
                    name + " is '" + address + "', and " + cause
                      + "; use certificates, or listen on 127.0.0.1, or add --insecure.");
}

result<void> check_dashboard_security(const process_options& process, const node_options& node) {
  if (!process.dashboard_data || !is_exposed_without_consent(process.http, node))
    return {};
  return make_error(errc::invalid_argument,
                    "--dashboard-data is on, and --http '" + process.http
                      + "' has no TLS; listen on 127.0.0.1, or add --insecure.");
}

} // namespace quorate::service
