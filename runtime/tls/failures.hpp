// Translates OpenSSL failures to quorate errors. Internal to this module.
#pragma once

#include "quorate/result.hpp"

#include <string>

namespace quorate::tls {

struct peer_check;

error malformed_error(std::string message);

/// Converts `code`, the first error in OpenSSL's queue, to a quorate error: `untrusted_peer` for a
/// problem with either side's certificate, and otherwise `malformed_error`.
error translate_openssl_error(unsigned long code, const peer_check& found);

} // namespace quorate::tls
