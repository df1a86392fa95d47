// Parses certificates without verifying them. `credentials` and `session` verify them against the
// CA.
#pragma once

#include "quorate/certificates.hpp"
#include "quorate/result.hpp"
#include "runtime/tls/identity.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::tls {

struct certificate_info {
  std::optional<identity> owner; ///< Empty for a CA certificate.
  /// The name of the cluster that the certificate belongs to. Empty for a CA certificate that isn't
  /// tied to a cluster.
  std::string cluster_name;
  /// The subject name in RFC 2253 format, which has only printable characters.
  std::string subject;
  std::string issuer;            ///< Same format as `subject`.
  std::string serial;            ///< Hexadecimal.
  std::int64_t not_before_s = 0; ///< Unix time.
  std::int64_t not_after_s = 0;
  bool is_ca = false; ///< The certificate may sign other certificates.
};

/// Parses the first certificate in `pem`.
///
/// Errors: `malformed` if `pem` has no certificate, a certificate can't be decoded, or the owner is
/// ambiguous. The subject alternative name must have exactly one `quorate:` URI, which is the
/// owner's identity. A CA has no identity, but may name its cluster.
///
/// Thread safety: pure. Complexity: linear.
result<certificate_info> parse_certificate(std::string_view pem);

/// Returns whether the first certificate in `pem` covers the DNS name or IP address. Errors:
/// `malformed`.
result<bool> certificate_covers_host(std::string_view pem, const std::string& host);

/// Returns whether `pem` starts with a certificate that has no `quorate:` URI.
bool is_ordinary_certificate(std::string_view pem);

/// Lists a certificate, its intermediates, and the 16 CAs that expire first. The certificates need
/// no quorate identity. A text that can't be parsed adds nothing.
std::vector<certificate_in_use> list_certificates(std::string_view chain_pem,
                                                  std::string_view ca_pem);

/// Returns whether `pem` contains the PEM header of a private key or a certificate, respectively.
bool contains_private_key(std::string_view pem);
bool contains_certificate(std::string_view pem);

} // namespace quorate::tls
