// The identity of a client.
#pragma once

#include <quorate/certificates.hpp>
#include <quorate/principal.hpp>

#include <string>

namespace quorate::web {

/// What a client's certificate says (docs/security.md). On plain connections, every client has the
/// rights of an operator.
struct peer {
  bool secure = false; ///< Whether it has shown a valid certificate.
  certificate_role role = certificate_role::operator_;
  std::string name; ///< From its certificate.
};

/// Of a connection with TLS.
inline peer peer_of(const certificate_owner& x) {
  return {!x.name.empty(), x.role, x.name};
}

/// Who that is for the store, unless a password or a token says otherwise.
inline principal principal_of(const peer& client) {
  const bool is_client = client.role == certificate_role::client;
  if (!client.secure)
    return {proof::none, {}, 0, is_client};
  return is_client ? principal{proof::certificate, client.name, 0, false} : principal{};
}

/// Whether the client may change members, hand over leadership and the like. Nodes may do so, too.
inline bool may_operate(const peer& client) noexcept {
  return client.role != certificate_role::client;
}

} // namespace quorate::web
