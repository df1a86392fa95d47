// Verifies the local certificate before use, and a peer's certificate during the handshake, while a
// TLS alert can still tell the peer about a rejection. Internal to this module.
#pragma once

#include "quorate/result.hpp"
#include "runtime/tls/identity.hpp"
#include "runtime/tls/openssl.hpp"
#include "runtime/tls/peer_rules.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate::tls {

/// The result of verifying the peer, stored as the SSL object's application data.
struct peer_check {
  std::optional<identity> peer; ///< Set if the peer's chain leads to a trusted CA.
  std::string refusal;          ///< Why the peer was rejected; empty otherwise.
  certificate_names names{};    ///< Set by `verify_ordinary_peer`.
};

/// The OpenSSL callback that verifies a peer's chain. `local` points to the local `identity`.
int verify_peer(X509_STORE_CTX* chain, void* local);

/// Like `verify_peer`, for `protocol_options::uses_external_ca`.
int verify_external_client(X509_STORE_CTX* chain, void*);

/// Like `verify_peer`, for `protocol_options::ordinary_peers`. Leaves the names in the certificate
/// to `peer_rules`. `revoked_serials` points to a `std::set<std::string>`.
int verify_ordinary_peer(X509_STORE_CTX* chain, void* revoked_serials);

/// Like `verify_local_certificate`, for an ordinary certificate that must allow `usages`, which are
/// OpenSSL's `XKU_SSL_` bits. The error message doesn't name the file.
result<std::int64_t> verify_local_ordinary_certificate(X509_STORE* authorities, X509* certificate,
                                                       STACK_OF(X509) * intermediates,
                                                       std::uint32_t usages, std::int64_t now_s);

/// Verifies the local certificate for both client and server use at `now_s`. Returns the earliest
/// expiry time in its chain. Errors: `tls_unusable`.
result<std::int64_t> verify_local_certificate(X509_STORE* authorities, X509* certificate,
                                              STACK_OF(X509) * intermediates, std::int64_t now_s);

} // namespace quorate::tls
