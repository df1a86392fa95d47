// Fencing tokens, by which a resource tells a former owner from the current owner.
#pragma once

#include <quorate/types.hpp>

#include <cstdint>

namespace quorate {

/// Increases strictly with each new cluster leader, and with each new holder of a lock. Leadership
/// tokens are Raft terms and lock tokens are revisions, so guard a resource with only one kind.
using fencing_token = strong<struct fencing_token_tag, std::uint64_t>;

} // namespace quorate
