// The identity of a client.
#pragma once

#include <quorate/certificates.hpp>
#include <quorate/principal.hpp>

#include <optional>
#include <string>

namespace quorate::web {

/// What a client's certificate says (docs/security.md). On plain connections, every client has the
/// rights of an operator.
struct peer {
  bool secure = false; ///< Whether it has shown a valid certificate.
  certificate_role role = certificate_role::operator_;
  std::string name; ///< From its certificate.
  /// A client of an external CA, or an anonymous client that such a port admits. As in etcd, it has
  /// full access while auth is disabled.
  bool external = false;
};

/// How a port with certificates of an external CA treats its clients.
struct external_clients {
  bool common_name_is_user = false;
  /// Clients without a common name have access while auth is disabled.
  bool admit_unnamed = false;
};

/// Of a connection with TLS.
inline peer peer_of(const certificate_owner& owner,
                    const std::optional<external_clients>& external = {}) {
  const bool is_named = !owner.name.empty();
  if (!external)
    return {is_named, owner.role, owner.name};
  const bool is_user = is_named && external->common_name_is_user;
  return {is_user, certificate_role::client, is_user ? owner.name : std::string{},
          is_named || external->admit_unnamed};
}

/// Who that is for the store, unless a password or a token says otherwise.
inline principal principal_of(const peer& client) {
  const bool is_client = client.role == certificate_role::client;
  if (!client.secure)
    return {proof::none, {}, 0, is_client && !client.external};
  return is_client ? principal{proof::certificate, client.name, 0, false} : principal{};
}

/// Whether the client may change members, hand over leadership and the like. Nodes may do so, too.
inline bool has_operator_access(const peer& client) noexcept {
  return client.role != certificate_role::client || client.external;
}

} // namespace quorate::web
