// Checks that surviving disks belong to one cluster, and finds the disk with the newest log.
//
// Thread safety: pure functions. Complexity: O(survivors^2).
#pragma once

#include "quorate/internal/recover.hpp"

#include <vector>

namespace quorate::recover {

/// Compares logs as Raft does: by the last entry's term, then its index. Ties prefer a voter, then
/// the higher commit index, then the lower id.
bool has_newer_log(const survivor& a, const survivor& b) noexcept;

report compare_survivors(std::vector<survivor> survivors);

/// Returns true if the usable disks form a majority of the voters in the newest disk's
/// configuration (of both voter sets during joint consensus). Such a cluster needs only a restart.
bool has_surviving_majority(const report& findings);

} // namespace quorate::recover
