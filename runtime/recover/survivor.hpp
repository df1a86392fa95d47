// Examines one disk of a cluster that has lost its majority. Treats the whole log as committed,
// because no quorum remains to decide otherwise.
//
// Thread safety: pure functions. Complexity: one replay of the log. Accepts any disk content: an
// entry that can't be applied yields an error instead of an abort.
#pragma once

#include "quorate/recover.hpp"
#include "quorate/storage.hpp"
#include "runtime/machine/machine.hpp"

#include <optional>
#include <string>

namespace quorate::recover {

struct examined_disk {
  survivor summary;
  storage::marker identity;
  storage::hard_state raft_hard_state;
  storage::floor log_floor;
  /// The state after replaying the log. Empty if and only if `summary.unusable` is set.
  std::optional<machine::machine> replayed_state;
};

/// Replays and summarizes `disk`, the storage loaded from `directory`.
examined_disk examine_disk(std::string directory, const storage::recovered& disk);

} // namespace quorate::recover
