// The identity of a certificate's owner, stored as a URI in the certificate:
//
//     quorate://CLUSTER/node/NAME
//     quorate://CLUSTER/client/NAME
//     quorate://CLUSTER/operator/NAME
//
// A CA certificate names its cluster: `quorate://CLUSTER`.
//
// CLUSTER and NAME are 1 to 255 arbitrary bytes. Bytes other than letters, digits, `-`, `.`, `_`
// and `~` are percent-encoded with uppercase digits. Only this canonical form is accepted, so that
// comparing URIs is the same as comparing identities.
//
// Thread safety: pure functions. Complexity: linear.
#pragma once

#include "quorate/result.hpp"
#include "messages/wire.hpp"

#include <string>
#include <string_view>

namespace quorate::tls {

struct identity {
  std::string cluster_name;
  wire::peer_role role = wire::peer_role::client;
  std::string name;

  friend bool operator==(const identity& x, const identity& y) {
    return x.cluster_name == y.cluster_name && x.role == y.role && x.name == y.name;
  }
  friend bool operator!=(const identity& x, const identity& y) {
    return !(x == y);
  }
};

/// Returns the role's name in a URI: `node`, `client` or `operator`; empty for an invalid role.
std::string_view to_string(wire::peer_role role) noexcept;

std::string to_uri(const identity& owner);

/// Parses an identity URI. Errors: `malformed`, with a description of the problem.
result<identity> parse_identity(std::string_view uri);

/// Returns the URI for a CA certificate.
std::string cluster_uri(std::string_view cluster_name);

/// Returns the cluster name in a CA certificate's URI. Errors: `malformed`.
result<std::string> parse_cluster_uri(std::string_view uri);

/// Validates an identity. Returns `invalid_argument` if the cluster name or the owner's name is
/// empty or too long, or the role is invalid.
result<void> validate(const identity& owner);

} // namespace quorate::tls
