// Classifies and normalizes addresses.
#pragma once

#include <quorate/endpoint.hpp>
#include <quorate/export.hpp>

#include <string>
#include <string_view>

namespace quorate {

/// Returns whether the host is in 127.0.0.0/8, is `::1` in any spelling, or is `localhost`. Other
/// names aren't resolved, and count as reachable from other machines.
QUORATE_EXPORT bool is_loopback(const endpoint& address);

/// Returns whether the address is a wildcard: no host, `0.0.0.0` or `::`. A wildcard can be
/// listened on, but not connected to.
QUORATE_EXPORT bool is_every_address(const endpoint& address);

/// Turns a URL such as `http://db1:7400/` into the address `db1:7400`. Returns any text that
/// doesn't start with `http://` or `https://` unchanged. The scheme doesn't select TLS.
QUORATE_EXPORT std::string without_url_scheme(std::string_view text);

} // namespace quorate
