// Creates a cluster's certificate authority (CA) and issues certificates. Keys use P-256, and
// signatures SHA-256. Keys are returned as unencrypted PEM.
//
// Thread safety: stateless, except for OpenSSL's thread-safe random generator.
#pragma once

#include "quorate/result.hpp"
#include "runtime/tls/identity.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

struct evp_pkey_st; // OpenSSL's EVP_PKEY.

namespace quorate::tls {

/// A certificate with its key.
struct key_pair_pem {
  std::string certificate;
  std::string key; ///< The private key, in PKCS #8 format.
};

/// Certificates are backdated by this much, to tolerate clock skew.
inline constexpr std::int64_t clock_skew_s = 300;

/// Creates a self-signed CA for the cluster, valid for 1 to 36,500 days from now. The CA can't sign
/// intermediate CAs.
///
/// Errors: `invalid_argument`; `tls_unusable` if OpenSSL fails.
result<key_pair_pem> make_ca(std::string_view cluster_name, std::int64_t now_s, int days);

/// Issues a client and server certificate for `owner`, valid for `days` or until the CA expires,
/// whichever is earlier. `hosts` are additional DNS names or IP addresses for other tools; quorate
/// doesn't use them.
///
/// Errors: `invalid_argument` for a bad argument or a CA of another cluster; `tls_unusable` if the
/// CA is unreadable or expired, or doesn't match its key.
result<key_pair_pem> issue(std::string_view ca_pem, std::string_view ca_key_pem,
                           const identity& owner, std::int64_t now_s, int days,
                           const std::vector<std::string>& hosts = {});

/// Creates a CA from the given key. The CA isn't tied to a cluster, and is valid from 1970 to 2200,
/// so that wrong clocks don't matter. Errors: `tls_unusable`.
result<key_pair_pem> make_non_expiring_ca(evp_pkey_st& key);

/// Issues a certificate that is valid from 1970 to 2200. Errors: as for `issue`.
result<key_pair_pem> issue_non_expiring_certificate(const key_pair_pem& authority,
                                                    const identity& owner);

} // namespace quorate::tls
