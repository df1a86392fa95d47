// The local certificate, key and trusted CAs. Loaded once from PEM files, and shared by all
// sessions.
#pragma once

#include "quorate/certificates.hpp"
#include "quorate/result.hpp"
#include "runtime/tls/identity.hpp"
#include "runtime/tls/peer_rules.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

struct ssl_ctx_st; // OpenSSL's SSL_CTX.

namespace quorate::tls {

/// The contents (not the paths) of the PEM files.
struct pem_files {
  std::string ca;          ///< The cluster's CA certificates; more than one during a rotation.
  std::string certificate; ///< The leaf certificate, followed by any intermediates.
  std::string key;
  /// Only with `protocol_options::ordinary_peers`, and optional: the certificate and key for
  /// dialing, and a revocation list.
  std::string client_certificate{};
  std::string client_key{};
  std::optional<std::string> crl{};
};

/// The application protocols on top of TLS (ALPN, RFC 7301), and which peers to accept.
struct protocol_options {
  /// In order of preference; each name has 1 to 255 bytes.
  std::vector<std::string> alpn_names{"quorate/1"};
  /// Accept peers that negotiate no protocol. Off by default, because such a peer could be an
  /// unrelated server that trusts the same CA.
  bool alpn_optional = false;
  /// If true, a server also accepts peers without a certificate, and treats them as anonymous
  /// clients.
  bool allow_anonymous_clients = false;
  /// If true, the certificates come from an external CA and carry no quorate identity. Each peer is
  /// then a client named by its certificate's common name, and TLS 1.2 is accepted too. Only for
  /// servers.
  bool uses_external_ca = false;
  /// If set, both sides have ordinary certificates. A session verifies the peer's chain, and its
  /// owner must apply these rules to `session::peer_names`, as `wire::link` does.
  std::optional<peer_rules> ordinary_peers{};
  /// With `uses_external_ca`: see `tls_options::cipher_suites`.
  std::vector<std::string> cipher_suites{};
};

/// The TLS configuration that sessions share. By default it allows only TLS 1.3 with mutual
/// authentication, trusts only the given CAs, and never resumes sessions.
///
/// Thread safety: immutable; any threads may share one.
class credentials {
public:
  /// Loads and validates the local credentials, so that errors surface before the first connection.
  /// `now_s` is Unix time; peers are verified against the system clock when they connect.
  ///
  /// Errors: `tls_unusable`, with a message that begins with a member of `pem_files`;
  /// `invalid_argument` for a cipher suite that isn't available.
  static result<std::shared_ptr<const credentials>> make(const pem_files& from, std::int64_t now_s,
                                                         const protocol_options& supported = {});

  credentials(const credentials&) = delete;
  credentials& operator=(const credentials&) = delete;
  ~credentials();

  /// Returns the identity in the local certificate.
  const identity& local_identity() const noexcept {
    return local_identity_;
  }

  const std::optional<peer_rules>& ordinary_peers() const noexcept {
    return protocol_options_.ordinary_peers;
  }

  /// Returns the earliest expiry time in the local certificate chains.
  std::int64_t expires_at_s() const noexcept {
    return expires_at_s_;
  }

  /// Returns the local certificate, its intermediates and the trusted CAs.
  const std::vector<certificate_in_use>& certificates() const noexcept {
    return certificates_;
  }

private:
  friend class session;

  explicit credentials(const protocol_options& supported);
  result<void> create_ssl_context();
  static result<std::shared_ptr<const credentials>> make_with_external_ca(
    const pem_files& from, std::int64_t now_s, const protocol_options& supported);
  static result<std::shared_ptr<const credentials>> make_for_ordinary_peers(
    const pem_files& from, std::int64_t now_s, const protocol_options& supported);
  /// Loads the certificate, or the client certificate, which must allow the `XKU_SSL_` bits.
  result<void> load_ordinary_files(const pem_files& from, bool uses_client_files,
                                   std::uint32_t usages, std::int64_t now_s);
  /// Returns whether the negotiated protocol is acceptable. An empty name means that none was
  /// negotiated.
  bool accepts_protocol(std::string_view protocol) const;

  ssl_ctx_st* context_ = nullptr;
  const protocol_options protocol_options_;
  /// The protocol names in ALPN wire format, each prefixed with its length.
  std::string alpn_list_;
  identity local_identity_;
  std::int64_t expires_at_s_ = 0;
  std::set<std::string> revoked_serials_;
  /// The credentials with the client certificate; null if there is none.
  std::shared_ptr<const credentials> for_dialing_;
  std::vector<certificate_in_use> certificates_;
};

} // namespace quorate::tls
