// Turns a restored store into a copy for tests, which does none of the original's pending work.
//
// The pauses are those of `quorate queue pause` and `quorate entity pause`, and are part of the new
// cluster's first snapshot. No other key changes, because the rollback of an attached database
// derives its target from the revisions of a set's keys.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/result.hpp"
#include "messages/kv.hpp"
#include "runtime/kv/store.hpp"

#include <string>
#include <vector>

namespace quorate::backup {

struct copy_plan {
  std::vector<std::string> queues; ///< The queues that `writes` pause.
  std::vector<std::string> sets;   ///< The sets of durable entities that `writes` pause.
  std::vector<kv::put> writes;     ///< The pauses and the copy's marker.
};

/// Pauses each queue and each set that has any key. The result depends only on `store`. Fails with
/// `malformed` if a set's control record is unreadable. O((queues + sets) * log keys).
result<copy_plan> plan_copy(const kv::store& store);

bool has_copy_marker(const kv::store& store);

} // namespace quorate::backup
