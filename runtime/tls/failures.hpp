// Why a TLS connection has failed, in quorate's words. Included in this module only.
#pragma once

#include "quorate/result.hpp"

#include <string>

namespace quorate::tls {

struct peer_check;

error malformed(std::string message);

/// `why`: the first error in OpenSSL's queue. `untrusted_peer` if it is about certificates, of
/// either end; else `malformed`.
error failure_of(unsigned long code, const peer_check& found);

} // namespace quorate::tls
