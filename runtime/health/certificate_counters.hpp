// Carries a node's certificates in the counters of its status, which older releases pass on
// unchanged. `certificates_of` reads them.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/certificates.hpp"
#include "quorate/status.hpp"

#include <vector>

namespace quorate::health {

/// `certificate.port` must not contain a space.
void append_certificate_counter(std::vector<counter>& to, const certificate_in_use& certificate);

} // namespace quorate::health
