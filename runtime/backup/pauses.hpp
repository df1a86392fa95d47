// Pauses the pending work of a restored store, which the original may have done already.
//
// The pauses are those of `quorate queue pause` and `quorate entity pause`, and are part of the new
// cluster's first snapshot. Each has a record, by which `backup::resume` tells it from a pause of
// the original. No other key of a set changes, because the conversion of a set of the releases
// 0.5.0 to 0.7.0 derives the backup's moment from their revisions.
//
// Thread safety: pure functions.
#pragma once

#include "messages/kv.hpp"
#include "runtime/kv/store.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace quorate::backup {

/// The record of a queue whose jobs were paused in the original, but not its schedules. All other
/// records are empty.
inline constexpr std::string_view jobs_stay_paused = "jobs";

struct pause_plan {
  std::vector<std::string> queues; ///< The queues that wait for `backup::resume`.
  std::vector<std::string> sets;   ///< The sets of durable entities that wait for it.
  std::vector<kv::put> writes;     ///< The pauses, their records, and a copy's marker.
};

/// Pauses each queue and each set that has any key. The result depends only on the arguments.
/// O((queues + sets) * log keys).
pause_plan plan_pauses(const kv::store& store, bool as_copy);

bool has_copy_marker(const kv::store& store);

} // namespace quorate::backup
