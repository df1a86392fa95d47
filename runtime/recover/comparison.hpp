// Which of several survivors has the most, and whether they are of one cluster at all.
//
// Thread safety: pure functions. Complexity: O(survivors^2).
#pragma once

#include "quorate/recover.hpp"

#include <vector>

namespace quorate::recover {

/// Compares as Raft does: by the last entry's term, then its index. Of two that are equal in that,
/// and so have the same log, a voter comes first, then the one that knows more to be committed,
/// then the lower id.
bool is_newer(const survivor& a, const survivor& b) noexcept;

report compare(std::vector<survivor> survivors);

/// Whether the usable ones of these are a majority of the voters that `newest` names (of both
/// halves, in a joint change): then they are a cluster, and lack nothing but being started.
bool has_surviving_majority(const report& findings);

} // namespace quorate::recover
