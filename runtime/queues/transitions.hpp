// The state changes of a job, as conditional blocks of a transaction. The leader's dispatcher and
// the fallback for older clusters both write these blocks.
//
//   waiting -> claimed -> done
//      ^          |-----> failed (dead-lettered)
//      '----------'       after a failed attempt, a crash or a release
//
// Every block compares the keys that it was computed from. So a block that is outdated, repeated,
// or races with a worker of 0.3.0 changes nothing.
//
// Thread safety: values, and functions without shared state. Complexity: O(bytes written).
#pragma once

#include "messages/queue.hpp"
#include "messages/txn.hpp"
#include "runtime/base/random.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/queues/keys.hpp"
#include "runtime/queues/records.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::queues {

using txns::erase;
using txns::mod_revision_equals;
using txns::put;
using txns::txn_builder;

/// Starts a transaction whose blocks don't run while the queue is paused.
txn_builder make_txn_unless_paused(const queue_keys& keys);

/// A waiting job as it was read. The views point into the values that were read.
struct stored_job {
  std::string_view name;
  job_record record;
  revision mod_revision{};
  job_details details;
};

/// The inputs that the blocks of a batch share.
struct job_write_context {
  const queue_keys& keys;
  base::random& rng; ///< For the jitter of backoffs.
  std::uint64_t wall_ms = 0;
  /// The bytes that are stored of a failure's cause. Zero: no details are written at all.
  std::size_t error_text_bytes_max = 0;
};

kv::txn_block claim_job(const queue_keys& keys, std::string_view name, revision modified,
                        const std::string& worker, lease_id lease);

/// Removes the claim, and leaves the job as it is.
kv::txn_block release_job(const queue_keys& keys, const kv::job_claim& claim);

/// Replaces the job by its result, which expires with `done_lease`.
kv::txn_block complete_job(const queue_keys& keys, const kv::job_claim& claim, shared_bytes output,
                           lease_id done_lease, bool erases_details);

/// Schedules the next attempt, or dead-letters the job.
kv::txn_block fail_job(const job_write_context& context, const stored_job& job,
                       const kv::attempt_result& result, const std::string& worker,
                       const kv::retry_policy& policy);

/// Records a crash: the lease of the job's worker has ended. From the second crash on, a random
/// backoff separates a poison job from the jobs that ran with it.
kv::txn_block record_worker_crash(const job_write_context& context, const stored_job& job,
                                  const std::string& worker);

/// Dead-letters a job that has crashed too often.
kv::txn_block dead_letter_poison_job(const job_write_context& context, const stored_job& job,
                                     const kv::retry_policy& policy);

/// Adds a job, unless a job of that name is waiting, failed or recently done.
kv::txn_block add_job(const queue_keys& keys, std::string_view name, const job_record& record,
                      std::uint64_t timeout_ms);

/// At most `bytes_max` bytes of `text`, without a partial UTF-8 character at the end.
std::string_view truncate_utf8(std::string_view text, std::size_t bytes_max);

} // namespace quorate::queues
