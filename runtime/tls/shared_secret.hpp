// TLS credentials from a secret that all processes of a cluster share (docs/internals/adr/0038).
//
// Thread safety: stateless, except for OpenSSL's thread-safe random generator.
#pragma once

#include "runtime/tls/credentials.hpp"

#include <string_view>

namespace quorate::tls {

/// Derives a CA from each line of a secret file, and issues a certificate for `owner` with the
/// first CA. The CA of an optional second line is trusted too, which allows the secret to be
/// rotated.
///
/// Errors: `tls_unusable`. The message never contains the secret.
result<pem_files> derive_pem_files_from_secret(std::string_view file_content,
                                               const identity& owner);

} // namespace quorate::tls
