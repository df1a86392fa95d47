// Tells lasting conditions from brief ones, by comparing readings of the application's facts.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/health.hpp"

namespace quorate::health {

inline bool has_no_problem(const shard_set_facts& set) noexcept {
  return set.unowned.empty() && set.unreachable_hosts.empty() && set.superseded_hosts.empty()
         && set.failing_callers.empty() && set.refusing_hosts.empty() && set.crashing_hosts.empty();
}

inline bool lacks_worker(const queue_facts& queue) noexcept {
  return !queue.is_served && !queue.paused;
}

/// Returns whether `reading` has an unowned shard, or a queue without a worker, that `confirmed`
/// doesn't have.
bool needs_confirmation(const application_facts& reading, const application_facts& confirmed);

/// Returns `later`, in which a shard is unowned, or a queue lacks a worker, only if `earlier` says
/// so too. A list is incomplete if it is incomplete in either reading.
application_facts merge_readings(const application_facts& earlier, application_facts later);

} // namespace quorate::health
