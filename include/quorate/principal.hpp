// Who asks the store, where that decides what they may do (access_control.hpp).
#pragma once

#include <cstdint>
#include <string>

namespace quorate {

/// How a user is known. Numbers are part of the protocol.
enum class proof : std::uint8_t {
  trusted = 1,     ///< A node or an operator, who may do everything.
  none = 2,        ///< Nobody has said who asks.
  invalid = 3,     ///< By a token that isn't one, or has ended.
  certificate = 4, ///< By the name in a client's certificate, which a node has seen.
  password = 5,    ///< By a password or a simple token: until the password is changed.
  jwt = 6,         ///< By a signed token: until any right is changed.
  connection = 7,  ///< As `certificate`, on a connection to quorate's own port.
};

struct principal {
  proof by = proof::trusted;
  std::string user{};
  std::uint64_t revision = 0; ///< Of the rights, when the password was checked.
  /// Has shown no certificate where one is asked for, so it is refused while rights are off.
  bool needs_rights = false;
};

} // namespace quorate
