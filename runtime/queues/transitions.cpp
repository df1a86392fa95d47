#include "runtime/queues/transitions.hpp"

#include "runtime/base/backoff.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <utility>

namespace quorate::queues {

namespace {

/// The first line of a cause is stored with the failed job itself.
constexpr std::size_t summary_bytes_max = 1'100;

/// Exponential backoff with equal jitter. `failures` is at least 1.
std::uint64_t backoff_ms(const kv::retry_policy& policy, std::uint32_t failures,
                         base::random& rng) {
  const auto longest = base::backoff{policy.first_backoff_ms, policy.longest_backoff_ms}
                         .delay_after_failures(failures);
  return longest / 2 + rng.below(longest / 2 + 1);
}

void put_details(kv::txn_block& block, const write_context& context, std::string_view name,
                 job_details details) {
  if (context.cause_bytes_max == 0)
    return;
  details.failed_ms = context.wall_ms;
  details.cause = truncated(details.cause, context.cause_bytes_max);
  block.then.push_back(put(context.keys.details(name), to_text(details)));
}

void dead_letter(kv::txn_block& block, const write_context& context, stored_job job,
                 const kv::retry_policy& policy) {
  const auto summary = context.cause_bytes_max == 0
                         ? "The store was full."
                         : truncated(job.details.cause,
                                     std::min(context.cause_bytes_max, summary_bytes_max));
  block.then.push_back(erase(context.keys.waiting(job.name)));
  block.then.push_back(
    put(context.keys.failed(job.name), to_text(failed_record{summary, job.record})));
  if (policy.failed_retention_ms != 0)
    job.details.expires_ms = context.wall_ms + policy.failed_retention_ms;
  put_details(block, context, job.name, job.details);
}

kv::txn_block if_unclaimed(const queue_keys& keys, std::string_view name, revision modified) {
  kv::txn_block out;
  out.conditions.reserve(2);
  out.conditions.push_back(mod_revision_equals(keys.waiting(name), modified));
  out.conditions.push_back(mod_revision_equals(keys.claim(name), {}));
  return out;
}

} // namespace

txn_builder unless_paused(const queue_keys& keys) {
  txn_builder out;
  out.add_condition(mod_revision_equals(keys.paused(), {}));
  return out;
}

// -- state changes --------------------------------------------------------------------------------

kv::txn_block claim_job(const queue_keys& keys, std::string_view name, revision modified,
                        const std::string& worker, lease_id lease) {
  auto out = if_unclaimed(keys, name, modified);
  out.then.push_back(put(out.conditions.back().keys.from, worker, lease));
  if (mutated(mutant::job_leaves_when_claimed))
    out.then.push_back(erase(keys.waiting(name)));
  return out;
}

kv::txn_block release_job(const queue_keys& keys, const kv::job_claim& claim) {
  constexpr std::size_t steps_max = 4;
  const auto key = keys.claim(claim.name);
  kv::txn_block out;
  if (!mutated(mutant::job_recorded_without_claim))
    out.conditions.push_back(txns::create_revision_equals(key, claim.token));
  out.then.reserve(steps_max);
  out.then.push_back(erase(key));
  return out;
}

kv::txn_block complete_job(const queue_keys& keys, const kv::job_claim& claim, shared_bytes output,
                           lease_id done_lease, bool erases_details) {
  auto out = release_job(keys, claim);
  out.then.push_back(erase(keys.waiting(claim.name)));
  out.then.push_back(put(keys.done(claim.name), std::move(output), done_lease));
  if (erases_details)
    out.then.push_back(erase(keys.details(claim.name)));
  return out;
}

kv::txn_block fail_job(const write_context& context, const stored_job& job,
                       const kv::attempt_result& result, const std::string& worker,
                       const kv::retry_policy& policy) {
  auto out = release_job(context.keys, result.claim);
  auto failed = job;
  failed.record.attempts = std::max(job.record.attempts, job.record.attempts + 1); // Saturates.
  failed.details.worker = worker;
  failed.details.cause = result.text.view();
  if (result.outcome == kv::attempt_outcome::rejected
      || failed.record.attempts >= policy.attempts_max) {
    dead_letter(out, context, failed, policy);
    return out;
  }
  failed.record.due_ms = context.wall_ms + backoff_ms(policy, failed.record.attempts, context.rng);
  out.then.push_back(put(context.keys.waiting(job.name), to_text(failed.record)));
  put_details(out, context, job.name, failed.details);
  return out;
}

kv::txn_block count_crash(const write_context& context, const stored_job& job,
                          const std::string& worker) {
  auto out = if_unclaimed(context.keys, job.name, job.modified);
  auto details = job.details;
  ++details.crashes;
  details.worker = truncated(worker, limits::name_bytes_max);
  details.cause = "The worker's lease ended while the job was running.";
  details.failed_ms = context.wall_ms;
  // Written even if the store is full; a poison job could otherwise keep the queue from draining.
  out.then.push_back(put(context.keys.details(job.name), to_text(details)));
  if (details.crashes > 1) {
    auto record = job.record;
    const kv::retry_policy crash_backoff{0, 0, 2'000, 10'000, 0};
    record.due_ms = context.wall_ms + backoff_ms(crash_backoff, details.crashes - 1, context.rng);
    out.then.push_back(put(context.keys.waiting(job.name), to_text(record)));
  }
  return out;
}

kv::txn_block dead_letter_poison(const write_context& context, const stored_job& job,
                                 const kv::retry_policy& policy) {
  auto out = if_unclaimed(context.keys, job.name, job.modified);
  const auto cause = "The job's worker crashed or lost its lease "
                     + std::to_string(job.details.crashes) + " times while the job was running.";
  auto poison = job;
  poison.details.cause = cause;
  dead_letter(out, context, poison, policy);
  return out;
}

kv::txn_block add_job(const queue_keys& keys, std::string_view name, const job_record& record,
                      std::uint64_t timeout_ms) {
  auto waiting = keys.waiting(name);
  kv::txn_block out;
  out.conditions.reserve(3);
  out.conditions.push_back(mod_revision_equals(waiting, {}));
  out.conditions.push_back(mod_revision_equals(keys.done(name), {}));
  out.conditions.push_back(mod_revision_equals(keys.failed(name), {}));
  out.then.push_back(put(std::move(waiting), to_text(record)));
  if (timeout_ms != 0) {
    job_details details;
    details.timeout_ms = timeout_ms;
    out.then.push_back(put(keys.details(name), to_text(details)));
  }
  return out;
}

std::string_view truncated(std::string_view text, std::size_t bytes_max) {
  if (text.size() <= bytes_max)
    return text;
  while (bytes_max > 0 && (static_cast<unsigned char>(text[bytes_max]) & 0xC0U) == 0x80U)
    --bytes_max;
  return text.substr(0, bytes_max);
}

} // namespace quorate::queues
