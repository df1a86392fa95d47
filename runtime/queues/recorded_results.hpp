// Reads from the store whether an attempt's result was recorded.
//
// A proposed result may lose against a cancellation, a timeout or another result for its claim, and
// a repeated result may have been recorded by an earlier leader. So only the store can tell.
//
// Thread safety: no shared state. Complexity: O(size of the result).
#pragma once

#include "messages/queue.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/queues/keys.hpp"

#include <string_view>

namespace quorate::queues {

/// Returns the status of a result whose claim has ended: `stale_claim`, unless the job's records
/// are newer than the claim and contain that result.
kv::job_result_status status_in_store(const kv::store& store, const queue_keys& keys,
                                      const kv::attempt_result& attempt, std::string_view worker);

} // namespace quorate::queues
