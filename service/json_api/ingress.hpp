// Decides which origins and host names may use the JSON APIs (docs/http.md).
//
// Thread safety: values, and functions without shared state.
#pragma once

#include "service/http/exchange.hpp"

#include <optional>
#include <string>
#include <vector>

namespace quorate::service {

/// See `process_options`.
struct ingress_rules {
  std::vector<std::string> allowed_origins{};
  std::vector<std::string> allowed_hosts{};
};

/// Returns the refusal of a request whose `Host` is missing or repeated (RFC 9112).
std::optional<web::response> check_host_header(const web::request& request);

/// Returns the refusal of a request that the lists exclude, or the response to a CORS preflight.
std::optional<web::response> check_ingress(const ingress_rules& rules, const web::request& request);

/// Adds the headers that let a page of an allowed origin read the response.
void add_cors_headers(const ingress_rules& rules, const web::request& request,
                      web::response& response);

} // namespace quorate::service
