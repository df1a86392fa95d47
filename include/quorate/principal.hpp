// The authenticated identity of a request (access_control.hpp).
#pragma once

#include <cstdint>
#include <string>

namespace quorate {

/// How a user was authenticated. The numbers are part of the wire protocol.
enum class proof : std::uint8_t {
  trusted = 1,     ///< A node or an operator, with full access.
  none = 2,        ///< Not authenticated.
  invalid = 3,     ///< An invalid or expired token.
  certificate = 4, ///< The name in a client certificate that a node has verified.
  password = 5,    ///< A password or a simple token; valid until the password changes.
  jwt = 6,         ///< A JWT; valid until any user or role changes.
  connection = 7,  ///< Like `certificate`, on a connection to quorate's own port.
};

/// The user on whose behalf a request is made.
struct principal {
  proof by = proof::trusted;
  std::string user{};
  std::uint64_t revision = 0; ///< The auth revision at which the password was checked.
  /// True if the client presented no certificate on a TLS port. Such a client can only be admitted
  /// by password, so it is refused while auth is disabled.
  bool needs_rights = false;
};

} // namespace quorate
