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
  bool has_valid_certificate = false; ///< The client presented a valid certificate.
  certificate_role role = certificate_role::operator_;
  std::string name; ///< The name in the certificate.
  /// True if the client was admitted by a port that trusts an external CA rather than the cluster's
  /// CA. Such a client may be anonymous. As in etcd, it has full access while auth is disabled.
  bool uses_external_ca = false;
};

/// How a port with certificates of an external CA treats its clients.
struct external_ca_policy {
  bool common_name_is_user = false;
  /// If true, clients whose certificate is missing or has no common name get access while auth is
  /// disabled.
  bool allow_without_common_name = false;
};

/// Returns the identity of a TLS client.
inline peer peer_from_certificate(const certificate_owner& owner,
                                  const std::optional<external_ca_policy>& external = {}) {
  const bool is_named = !owner.name.empty();
  if (!external)
    return {is_named, owner.role, owner.name};
  const bool is_user = is_named && external->common_name_is_user;
  return {is_user, certificate_role::client, is_user ? owner.name : std::string{},
          is_named || external->allow_without_common_name};
}

/// Returns the client's principal for authorization. A password or a token may override it.
inline principal principal_of(const peer& client) {
  const bool is_client = client.role == certificate_role::client;
  if (!client.has_valid_certificate)
    return {proof::none, {}, 0, is_client && !client.uses_external_ca};
  return is_client ? principal{proof::certificate, client.name, 0, false} : principal{};
}

/// Returns whether the client may run operator requests, such as membership changes and leadership
/// transfers. Cluster nodes also have this access.
inline bool has_operator_access(const peer& client) noexcept {
  return client.role != certificate_role::client || client.uses_external_ca;
}

} // namespace quorate::web
