// Fencing tokens, which let a resource distinguish its current owner from a former owner.
#pragma once

#include <quorate/types.hpp>

#include <cstdint>

namespace quorate {

/// Increases strictly with each new cluster leader, and with each new holder of a lock. Leadership
/// tokens are Raft terms and lock tokens are revisions, so guard a resource with only one kind.
using fencing_token = strong<struct fencing_token_tag, std::uint64_t>;

} // namespace quorate
