// Recognizes the requests that a browser sends for a page of another site (docs/http.md).
//
// Thread safety: functions without shared state.
#pragma once

#include "service/http/ascii.hpp"
#include "service/http/exchange.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::web {

inline constexpr const char* foreign_host_message =
  "The request's Host is neither localhost, an IP address, nor a name in --allowed-hosts.";

inline bool is_listed_name(const std::vector<std::string>& names, std::string_view name) {
  return std::any_of(names.begin(), names.end(),
                     [name](const std::string& x) { return equals_ignoring_case(x, name); });
}

/// Returns whether the `Host` header has a name that is neither allowed, `localhost` nor numeric.
/// Another site can point such a name at a port, and its scripts then count as of the same origin
/// (DNS rebinding).
inline bool has_foreign_host(const request& incoming, const std::vector<std::string>& allowed) {
  const auto host = incoming.field("Host");
  const auto name = host.substr(0, host.find(':'));
  return host.substr(0, 1) != "[" && name.find_first_not_of("0123456789.") != name.npos
         && !equals_ignoring_case(name, "localhost") && !is_listed_name(allowed, name);
}

/// Returns whether the request has an `Origin` that differs from its `Host`.
inline bool is_cross_origin(const request& incoming) {
  const auto origin = incoming.field("Origin");
  const auto scheme_end = origin.find("://");
  return !origin.empty()
         && (scheme_end == origin.npos
             || !equals_ignoring_case(origin.substr(scheme_end + 3), incoming.field("Host")));
}

} // namespace quorate::web
