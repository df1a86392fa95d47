#include "quorate/service/entity_request.hpp"

#include "service/http/ascii.hpp"
#include "service/http/exchange.hpp"
#include "service/http/query.hpp"

namespace quorate::service {

std::string_view entity_request::header(std::string_view name) const noexcept {
  return web::find_header(headers, name);
}

/// A proxy may pass on the cookies of an HTTP/2 request in several headers.
std::string_view entity_request::cookie(std::string_view name) const noexcept {
  for (const auto& [field, cookies] : headers)
    for (std::string_view rest = cookies;
         !rest.empty() && web::equals_ignoring_case(field, "Cookie");)
      if (auto pair = web::take_until(rest, ';');
          web::without_blanks_and_quotes(web::take_until(pair, '=')) == name)
        return web::without_blanks_and_quotes(pair);
  return {};
}

std::string entity_request::parameter(std::string_view name) const {
  for (auto& [each, value] : web::parse_query(query))
    if (each == name)
      return std::move(value);
  return {};
}

} // namespace quorate::service
