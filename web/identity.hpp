// The identity of a client.
#pragma once

#include <quorate/certificates.hpp>
#include <quorate/principal.hpp>

#include <optional>
#include <string>

namespace quorate::web {

/// The identity in a client's certificate (docs/security.md). On plaintext connections, every
/// client has an operator's permissions.
struct peer {
  bool secure = false; ///< The client presented a valid certificate.
  certificate_role role = certificate_role::operator_;
  std::string name; ///< The name in the certificate.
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

/// Returns the identity of a TLS client.
inline peer peer_of(const certificate_owner& owner,
                    const std::optional<external_clients>& external = {}) {
  const bool is_named = !owner.name.empty();
  if (!external)
    return {is_named, owner.role, owner.name};
  const bool is_user = is_named && external->common_name_is_user;
  return {is_user, certificate_role::client, is_user ? owner.name : std::string{},
          is_named || external->admit_unnamed};
}

/// Returns the client's principal for authorization. A password or a token may override it.
inline principal principal_of(const peer& client) {
  const bool is_client = client.role == certificate_role::client;
  if (!client.secure)
    return {proof::none, {}, 0, is_client && !client.external};
  return is_client ? principal{proof::certificate, client.name, 0, false} : principal{};
}

/// Returns whether the client may run operator requests, such as membership changes and leadership
/// transfers. Nodes may, too.
inline bool has_operator_access(const peer& client) noexcept {
  return client.role != certificate_role::client || client.external;
}

} // namespace quorate::web
