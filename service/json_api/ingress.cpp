#include "service/json_api/ingress.hpp"

#include "service/http/ascii.hpp"
#include "service/http/host_check.hpp"
#include "service/json_api/responses.hpp"

#include <algorithm>
#include <string_view>

namespace quorate::service {

namespace {

using web::is_listed_name;

/// A browser omits the default port.
bool is_listed_origin(const ingress_rules& rules, std::string_view origin) {
  const auto* default_port = web::starts_with_ignoring_case(origin, "https:") ? ":443" : ":80";
  return is_listed_name(rules.allowed_origins, origin)
         || is_listed_name(rules.allowed_origins, std::string{origin} + default_port);
}

bool is_allowed_origin(const ingress_rules& rules, std::string_view origin) {
  return !origin.empty()
         && (is_listed_origin(rules, origin) || is_listed_name(rules.allowed_origins, "*"));
}

} // namespace

std::optional<web::response> check_host_header(const web::request& request) {
  const auto count = std::count_if(request.fields.begin(), request.fields.end(), [](const auto& x) {
    return web::equals_ignoring_case(x.first, "Host");
  });
  if (count == 1 || (count == 0 && request.is_http_1_0))
    return std::nullopt;
  return protocol_error_response(400, "A request needs exactly one Host header.");
}

std::optional<web::response> check_ingress(const ingress_rules& rules,
                                           const web::request& request) {
  if (!rules.allowed_hosts.empty() && web::has_foreign_host(request, rules.allowed_hosts))
    return protocol_error_response(403, web::foreign_host_message);
  if (!is_allowed_origin(rules, request.field("Origin"))) {
    if (rules.allowed_origins.empty() || !web::is_cross_origin(request))
      return std::nullopt;
    return protocol_error_response(403, "The request's Origin isn't among --allowed-origins.");
  }
  if (request.method != "OPTIONS")
    return std::nullopt;
  web::response out{
    204,
    {},
    {},
    {{"Access-Control-Allow-Methods", "GET, POST"}, {"Access-Control-Max-Age", "600"}}};
  if (const auto wanted = request.field("Access-Control-Request-Headers"); !wanted.empty())
    out.fields.emplace_back("Access-Control-Allow-Headers", wanted);
  return out;
}

void add_cors_headers(const ingress_rules& rules, const web::request& request,
                      web::response& response) {
  if (rules.allowed_origins.empty())
    return;
  auto& fields = response.fields;
  fields.emplace_back("Vary", "Origin");
  const auto origin = request.field("Origin");
  if (!is_allowed_origin(rules, origin))
    return;
  // A page that only `*` allows must not use the browser's stored credentials.
  const bool is_named = is_listed_origin(rules, origin);
  fields.emplace_back("Access-Control-Allow-Origin", is_named ? origin : "*");
  if (is_named)
    fields.emplace_back("Access-Control-Allow-Credentials", "true");
  fields.emplace_back("Access-Control-Expose-Headers", "Retry-After, traceresponse");
}

} // namespace quorate::service
