// The state changes of a job, as conditional blocks of a transaction. The leader's dispatcher and
// the fallback for older clusters both write these blocks.
//
//   waiting -> claimed -> done
//      ^          |-----> failed (dead-lettered)
//      '----------'       after a failed attempt, a postponement, a crash or a release
//
// Every block is conditional on the keys that it was computed from. A block therefore has no effect
// if it is outdated or repeated.
//
// Thread safety: values, and functions without shared state. Complexity: O(bytes written).
#pragma once

#include "messages/queue.hpp"
#include "messages/txn.hpp"
#include "runtime/base/random.hpp"
#include "runtime/kv/envelope.hpp"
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

/// The `asked_key` of a job, and its content.
struct job_asker {
  std::string_view key;
  std::string_view record;
  revision mod_revision{};
  bool has_cancelled = false; ///< See `withdraw_asked_job`.
};

/// A waiting job as read from the store. Its string views point into the stored values.
struct stored_job {
  std::string_view name;
  job_record record;
  revision mod_revision{};
  job_details details;
  std::optional<job_asker> asker{};
};

/// While the store is full, a failed job's error text is truncated to this size.
inline constexpr std::size_t full_store_error_bytes_max = 200;

/// The inputs that all job state changes in one batch share.
struct job_write_context {
  const queue_keys& keys;
  base::random& rng; ///< For the jitter of backoffs.
  std::uint64_t wall_ms = 0;
  /// Maximum stored size of a failed job's error text. If zero, no job details are written for
  /// failures.
  std::size_t error_text_bytes_max = 0;
  revision store_revision{}; ///< Orders a reply after the earlier messages in its inbox.
};

kv::txn_block claim_job(const queue_keys& keys, std::string_view name, revision modified,
                        const std::string& worker, lease_id lease);

/// Removes the claim, and leaves the job as it is.
kv::txn_block release_job(const queue_keys& keys, const kv::job_claim& claim);

/// Replaces the job by its result, which expires with `done_lease`.
kv::txn_block complete_job(const queue_keys& keys, const kv::job_claim& claim, shared_bytes output,
                           lease_id done_lease, bool erases_details);

/// Completes a job together with a handler's `writes`. Block 0 of the transaction succeeds if the
/// claim exists, and block 1 if the conditions of `writes` hold as well.
///
/// A worker knows no result lease, so the result has none. The transaction leaves job details
/// behind, and the leader attaches the result to a lease when it removes those details.
kv::txn complete_job_with_writes(const queue_keys& keys, const kv::job_claim& claim,
                                 shared_bytes output, kv::txn writes);

/// Returns the failure of an attempt that has exceeded its timeout.
kv::attempt_result timed_out_result(kv::job_claim claim, std::uint64_t timeout_ms);

/// Schedules the next attempt, or dead-letters the job. A postponement uses no attempt.
kv::txn_block fail_job(const job_write_context& context, const stored_job& job,
                       const kv::attempt_result& result, const std::string& worker,
                       const kv::retry_policy& policy);

/// Records that a job's worker lost its lease while running the job. From the second crash on, the
/// job gets a random backoff, which slows a crash loop.
kv::txn_block record_worker_crash(const job_write_context& context, const stored_job& job,
                                  const std::string& worker);

/// Dead-letters a job that has crashed too often.
kv::txn_block dead_letter_poison_job(const job_write_context& context, const stored_job& job,
                                     const kv::retry_policy& policy);

/// Removes a job that isn't done. Its worker learns of that through the deleted claim. The last
/// step erases the job's details.
kv::txn_block cancel_job(const queue_keys& keys, std::string_view name);

/// Returns the escaped set and key of the entity that has written an `asked_key`, as `SET/KEY`, or
/// an empty string if the `record` is unreadable.
std::string asker_path(std::string_view asked_key, std::string_view record);

/// Adds a job, unless a job of that name is waiting, failed or recently done.
kv::txn_block add_job(const queue_keys& keys, std::string_view name, const job_record& record,
                      std::uint64_t timeout_ms, std::string_view traceparent = {});

/// Makes a block from `add_job` fail its whole transaction if the name is taken. The `otherwise`
/// branch then keeps the value of an absent key, which the store refuses with `key_absent`.
void require_free_name(kv::txn_block& job, const queue_keys& keys, std::string_view name);
/// Returns the error for a job with that `waiting_key`, whose name is taken.
error taken_name_error(std::string_view waiting_key);
/// Returns the error that `key_absent` stands for in a transaction with these blocks, or `nullopt`
/// unless only `require_free_name` can have caused it.
std::optional<error> explain_absent_key(const std::vector<kv::txn_block>& blocks);
/// Fails if a block from `add_job` requires a name that an earlier block takes.
result<void> check_distinct_names(const std::vector<kv::txn_block>& jobs);

/// Makes a block from `add_job` also write `key`, an `asked_key`. `reply` lacks only the outcome,
/// and its content is the path of the asker's inbox within the set's inboxes. The job's name must
/// be unique, because the block loses its conditions.
void add_asker(kv::txn_block& job, std::string key, const kv::envelope& reply);
/// Removes a job for its asker, whose `asked_key` is `key`. A running job keeps its claim, because
/// its result would be lost otherwise. The block then only rewrites `key`, and the leader removes
/// the job instead of starting another attempt.
kv::txn_block withdraw_asked_job(const queue_keys& keys, std::string_view name,
                                 const std::string& key);
/// Removes a job that its asker has cancelled, unless the job is running.
kv::txn_block remove_cancelled_job(const queue_keys& keys, std::string_view name,
                                   revision modified);
/// Replaces the asker's key by a message with the job's outcome.
void add_reply_steps(kv::txn_block& block, const job_write_context& context, const job_asker& asker,
                     const result<std::string_view>& outcome);
/// Returns the outcome of an attempt that completes its job. `has_room`: the store can hold its
/// result.
result<std::string_view> outcome_for_asker(const kv::attempt_result& attempt, bool has_room);
/// Returns the outcome of a job whose result was dropped.
error lost_result_error();

} // namespace quorate::queues
