// Network addresses: a host and a port.
//
// Nothing here resolves names; a host name is resolved when a connection is made.
//
// Thread safety: plain values and pure functions.
#pragma once

#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate {

/// A parsed address.
struct endpoint {
  /// A host name, or an IPv4 or IPv6 address without brackets. Empty if no host was given.
  std::string host{};
  std::uint16_t port = 0; ///< 0: any free port.

  friend bool operator==(const endpoint& a, const endpoint& b) {
    return a.host == b.host && a.port == b.port;
  }
  friend bool operator!=(const endpoint& a, const endpoint& b) {
    return !(a == b);
  }
};

/// Parses `host:port`, `[ipv6]:port` or `:port`. The host is kept as written.
///
/// The syntax is strict, because a wrong guess would only show as an unreachable node. The port is
/// required, without a sign or leading zeros. A host that ends in a number must be a complete IPv4
/// address. An IPv6 address needs brackets, and has no zone.
///
/// Errors: `address_unusable`, with a message that names the invalid part.
QUORATE_EXPORT result<endpoint> parse_endpoint(std::string_view text);

/// Formats the address as `parse_endpoint` expects it.
QUORATE_EXPORT std::string to_string(const endpoint& address);

} // namespace quorate
