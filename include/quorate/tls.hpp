// What makes connections private and says who is at their other end.
//
// Thread safety: plain values.
#pragma once

#include <string>
#include <vector>

namespace quorate {

/// PEM files of one end of a connection: all three, or none. Without them connections are plain:
/// anybody who can reach a node's port may do everything.
///
/// The certificate says who its owner is, as a URI in its subject alternative name
/// (docs/security.md): `quorate://CLUSTER/node/NAME`, `…/client/NAME` or `…/operator/NAME`.
/// `quorate cert` makes such files. They are read again when they change, for connections made from
/// then on.
struct tls_options {
  /// Certificates of the authorities that sign for this cluster, and for nothing else.
  std::string ca_file{};
  /// This end's certificate, and behind it those between it and the authority, if there are any.
  std::string certificate_file{};
  /// The key of that certificate. Only its owner may be able to read it.
  std::string key_file{};
  /// Accept a key file that other users can read, as etcd does.
  bool allow_readable_key = false;
  /// Restricts a port that accepts TLS 1.2 to these cipher suites, by their IANA names. Empty: all
  /// suites with ECDHE and AES-GCM or ChaCha20. TLS 1.3 is never restricted.
  std::vector<std::string> cipher_suites{};

  /// Whether any of them is given.
  bool wanted() const noexcept {
    return !ca_file.empty() || !certificate_file.empty() || !key_file.empty();
  }
};

/// TLS between nodes with ordinary certificates from any CA, by etcd's rules for peers
/// (docs/security.md). Such a certificate names hosts, not a node or a role, so every accepted peer
/// has full access. All files are reloaded when they change.
struct peer_tls_options : tls_options {
  /// A separate certificate and key for outbound connections; both or neither.
  std::string client_certificate_file{};
  std::string client_key_file{};
  /// A certificate revocation list, in PEM or DER.
  std::string crl_file{};
  /// If not empty, a peer's certificate must have one of these common names.
  std::vector<std::string> allowed_common_names{};
  /// If not empty, a peer's certificate must be valid for one of these host names or IP addresses.
  /// Excludes `allowed_common_names`.
  std::vector<std::string> allowed_host_names{};
  /// Accept an inbound connection from an address that the peer's certificate doesn't name.
  bool skip_source_address_check = false;
  /// Declares that the certificates of clients pass these rules too, so the node refuses auth.
  /// `quorate serve` and `quorate etcd` detect that by themselves.
  bool admits_clients = false;
};

} // namespace quorate
