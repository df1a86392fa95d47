#include "runtime/queues/transitions.hpp"

#include "runtime/base/backoff.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/base/trace_context.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/queues/outcome_marks.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::queues {

namespace {

/// Maximum size of the error summary, the first line of the error text, which is stored in a failed
/// job's record.
constexpr std::size_t error_summary_bytes_max = 1'100;

/// Several times the largest record of a host, with an escaped entity key.
constexpr std::size_t asker_record_bytes_max = 16 * limits::durable_key_bytes_max;

constexpr std::uint64_t postponement_ms_min = 100;

std::optional<kv::envelope> read_asker_record(std::string_view record) {
  return record.size() <= asker_record_bytes_max ? kv::read_envelope(record) : std::nullopt;
}

/// Exponential backoff with equal jitter. `failures` is at least 1.
std::uint64_t backoff_ms(const kv::retry_policy& policy, std::uint32_t failures,
                         base::random& rng) {
  const auto longest = base::backoff{policy.first_backoff_ms, policy.longest_backoff_ms}
                         .delay_after_failures(failures);
  return longest / 2 + rng.below(longest / 2 + 1);
}

/// Postponements aren't counted, so each delay is about twice the job's previous delay. The bounds
/// prevent a busy loop, and let the job run soon after the cause has ended.
std::uint64_t postponement_ms(const job_write_context& context, const stored_job& job,
                              const kv::retry_policy& policy) {
  const auto longest_ms = std::clamp<std::uint64_t>(policy.longest_backoff_ms, postponement_ms_min,
                                                    60'000);
  std::uint64_t previous_ms = 0;
  if (context.error_text_bytes_max == 0) // No details record the previous delay.
    previous_ms = longest_ms;
  else if (has_mark(job.details.failure_cause, postponement_mark))
    previous_ms = std::min(job.record.due_ms - job.details.last_failure_ms, longest_ms);
  const auto delay_ms = std::clamp(std::max(2 * previous_ms, policy.first_backoff_ms),
                                   postponement_ms_min, longest_ms);
  return delay_ms - context.rng.below(delay_ms / 4);
}

void put_job_details(kv::txn_block& block, const job_write_context& context, std::string_view name,
                     job_details details) {
  if (context.error_text_bytes_max == 0)
    return;
  details.last_failure_ms = context.wall_ms;
  details.failure_cause = base::truncate_utf8(details.failure_cause, context.error_text_bytes_max);
  block.then.push_back(put(context.keys.details_key(name), to_text(details)));
}

void add_dead_letter_steps(kv::txn_block& block, const job_write_context& context, stored_job job,
                           const kv::retry_policy& policy) {
  const auto summary = context.error_text_bytes_max == 0
                         ? "The store was full."
                         : base::truncate_utf8(
                           job.details.failure_cause,
                           std::min(context.error_text_bytes_max, error_summary_bytes_max));
  job.record.is_answered = job.record.is_answered || job.asker.has_value();
  block.then.push_back(erase(context.keys.waiting_key(job.name)));
  block.then.push_back(
    put(context.keys.failed_key(job.name), to_text(failed_job_record{summary, job.record})));
  if (policy.failed_retention_ms != 0)
    job.details.expires_ms = context.wall_ms + policy.failed_retention_ms;
  const auto asker = job.asker ? asker_path(job.asker->key, job.asker->record) : std::string{};
  if (!asker.empty())
    job.details.asker = asker;
  put_job_details(block, context, job.name, job.details);
  if (job.asker)
    add_reply_steps(block, context, *job.asker,
                    error{errc::job_rejected,
                          std::string{base::truncate_utf8(
                            job.details.failure_cause,
                            std::max(context.error_text_bytes_max, full_store_error_bytes_max))}});
}

kv::txn_block make_block_if_unclaimed(const queue_keys& keys, std::string_view name,
                                      revision modified) {
  kv::txn_block out;
  out.conditions.reserve(2);
  out.conditions.push_back(mod_revision_equals(keys.waiting_key(name), modified));
  out.conditions.push_back(mod_revision_equals(keys.claim_key(name), {}));
  return out;
}

const kv::put_step* first_put_of(const std::vector<kv::txn_step>& steps) {
  return steps.empty() ? nullptr : std::get_if<kv::put_step>(&steps.front());
}

bool requires_free_name(const kv::txn_block& block) {
  const auto* guard = first_put_of(block.otherwise);
  return guard != nullptr && guard->keep_value && has_mark(guard->key, kv::job_key_prefix)
         && first_put_of(block.then) != nullptr;
}

} // namespace

txn_builder make_txn_unless_paused(const queue_keys& keys) {
  txn_builder out;
  out.add_condition(mod_revision_equals(keys.paused_key(), {}));
  return out;
}

// -- state changes --------------------------------------------------------------------------------

kv::txn_block claim_job(const queue_keys& keys, std::string_view name, revision modified,
                        const std::string& worker, lease_id lease) {
  auto out = make_block_if_unclaimed(keys, name, modified);
  out.then.push_back(put(out.conditions.back().keys.from, worker, lease));
  if (mutated(mutant::job_leaves_when_claimed))
    out.then.push_back(erase(keys.waiting_key(name)));
  return out;
}

kv::txn_block release_job(const queue_keys& keys, const kv::job_claim& claim) {
  constexpr std::size_t steps_max = 4;
  const auto key = keys.claim_key(claim.name);
  kv::txn_block out;
  if (!mutated(mutant::job_recorded_without_claim))
    out.conditions.push_back(txns::create_revision_equals(key, claim.claim_token));
  out.then.reserve(steps_max);
  out.then.push_back(erase(key));
  return out;
}

kv::txn_block complete_job(const queue_keys& keys, const kv::job_claim& claim, shared_bytes output,
                           lease_id done_lease, bool erases_details) {
  auto out = release_job(keys, claim);
  out.then.push_back(erase(keys.waiting_key(claim.name)));
  out.then.push_back(put(keys.done_key(claim.name), std::move(output), done_lease));
  if (erases_details)
    out.then.push_back(erase(keys.details_key(claim.name)));
  return out;
}

kv::txn complete_job_with_writes(const queue_keys& keys, const kv::job_claim& claim,
                                 shared_bytes output, kv::txn writes) {
  for (auto& block : writes.blocks)
    for (auto* branch : {&block.then, &block.otherwise})
      for (auto& step : *branch)
        if (auto* nested = std::get_if<kv::block_step>(&step))
          ++nested->block_index;
  auto completion = complete_job(keys, claim, std::move(output), {}, false);
  completion.then.push_back(put(keys.details_key(claim.name), to_text(job_details{})));
  for (auto& step : std::exchange(completion.then, {kv::block_step{1}}))
    writes.blocks.front().then.push_back(std::move(step));
  writes.blocks.insert(writes.blocks.begin(), std::move(completion));
  return writes;
}

kv::attempt_result timed_out_result(kv::job_claim claim, std::uint64_t timeout_ms) {
  return {std::move(claim), kv::attempt_outcome::failed,
          "The job timed out after " + std::to_string(timeout_ms) + " ms."};
}

kv::txn_block fail_job(const job_write_context& context, const stored_job& job,
                       const kv::attempt_result& result, const std::string& worker,
                       const kv::retry_policy& policy) {
  auto out = release_job(context.keys, result.claim);
  auto failed = job;
  failed.details.worker = worker;
  failed.details.failure_cause = result.output_or_error.view();
  if (is_postponement(result)) {
    const auto requested_ms = requested_delay_ms(result.output_or_error.view());
    failed.record.due_ms = context.wall_ms
                           + (requested_ms ? std::clamp(*requested_ms, postponement_ms_min,
                                                        limits::job_duration_ms_max)
                                           : postponement_ms(context, job, policy));
  } else {
    auto& attempts = failed.record.failed_attempts;
    attempts = std::max(attempts, attempts + 1); // The counter must not wrap around.
    if (result.outcome == kv::attempt_outcome::rejected || attempts >= policy.attempts_max) {
      add_dead_letter_steps(out, context, failed, policy);
      return out;
    }
    failed.record.due_ms = context.wall_ms + backoff_ms(policy, attempts, context.rng);
  }
  out.then.push_back(put(context.keys.waiting_key(job.name), to_text(failed.record)));
  put_job_details(out, context, job.name, failed.details);
  return out;
}

kv::txn_block record_worker_crash(const job_write_context& context, const stored_job& job,
                                  const std::string& worker) {
  auto out = make_block_if_unclaimed(context.keys, job.name, job.mod_revision);
  auto details = job.details;
  ++details.crashes;
  details.worker = base::truncate_utf8(worker, limits::name_bytes_max);
  details.failure_cause = "The worker's lease ended while the job was running.";
  details.last_failure_ms = context.wall_ms;
  // Written even if the store is full; a poison job could otherwise keep the queue from draining.
  out.then.push_back(put(context.keys.details_key(job.name), to_text(details)));
  if (details.crashes > 1) {
    auto record = job.record;
    const kv::retry_policy crash_backoff{0, 0, 2'000, 10'000, 0};
    record.due_ms = context.wall_ms + backoff_ms(crash_backoff, details.crashes - 1, context.rng);
    out.then.push_back(put(context.keys.waiting_key(job.name), to_text(record)));
  }
  return out;
}

kv::txn_block dead_letter_poison_job(const job_write_context& context, const stored_job& job,
                                     const kv::retry_policy& policy) {
  auto out = make_block_if_unclaimed(context.keys, job.name, job.mod_revision);
  const auto cause = "The job's worker crashed or lost its lease "
                     + std::to_string(job.details.crashes) + " times while the job was running.";
  auto poison = job;
  poison.details.failure_cause = cause;
  add_dead_letter_steps(out, context, poison, policy);
  return out;
}

kv::txn_block cancel_job(const queue_keys& keys, std::string_view name) {
  // The leader needs the details of a job that `complete_job_with_writes` has just completed.
  return {{txns::key_absent(keys.done_key(name))},
          {erase(keys.waiting_key(name)), erase(keys.claim_key(name)), erase(keys.failed_key(name)),
           erase(keys.details_key(name))},
          {}};
}

kv::txn_block add_job(const queue_keys& keys, std::string_view name, const job_record& record,
                      std::uint64_t timeout_ms, std::string_view traceparent) {
  auto waiting = keys.waiting_key(name);
  kv::txn_block out;
  out.conditions.reserve(3);
  out.conditions.push_back(mod_revision_equals(waiting, {}));
  out.conditions.push_back(mod_revision_equals(keys.done_key(name), {}));
  out.conditions.push_back(mod_revision_equals(keys.failed_key(name), {}));
  out.then.push_back(put(std::move(waiting), to_text(record)));
  if (timeout_ms != 0 || !traceparent.empty()) {
    job_details details;
    details.timeout_ms = timeout_ms;
    const auto parent = parse_traceparent(traceparent);
    details.traceparent = parent;
    details.tracestate = base::tracestate_in(traceparent);
    out.then.push_back(put(keys.details_key(name), to_text(details)));
  }
  return out;
}

void require_free_name(kv::txn_block& job, const queue_keys& keys, std::string_view name) {
  kv::put_step guard{keys.absent_key(name), {}, {}};
  guard.keep_value = true;
  job.otherwise.emplace_back(std::move(guard));
}

error taken_name_error(std::string_view waiting_key) {
  const auto job = parse_key(waiting_key).value_or(parsed_key{});
  return make_error(errc::precondition_failed,
                    "The queue '" + job.queue + "' already has a job '" + job.name
                      + "', so nothing was written. Give each job a name of its own.");
}

std::optional<error> explain_absent_key(const std::vector<kv::txn_block>& blocks) {
  std::size_t job_count = 0;
  std::size_t keeping_put_count = 0;
  std::string_view key;
  for (const auto& block : blocks) {
    if (requires_free_name(block) && ++job_count == 1)
      key = first_put_of(block.then)->key;
    for (const auto* branch : {&block.then, &block.otherwise})
      for (const auto& step : *branch)
        if (const auto* written = std::get_if<kv::put_step>(&step))
          keeping_put_count += written->keep_value || written->keep_lease ? 1 : 0;
  }
  if (job_count == 0 || job_count != keeping_put_count)
    return std::nullopt;
  if (job_count == 1)
    return taken_name_error(key);
  return make_error(errc::precondition_failed,
                    "The name of one of the " + std::to_string(job_count)
                      + " jobs is taken, so nothing was written. Give each job a name of its own.");
}

result<void> check_distinct_names(const std::vector<kv::txn_block>& jobs) {
  for (auto job = jobs.begin(); job != jobs.end(); ++job) {
    if (!requires_free_name(*job))
      continue;
    const auto& key = first_put_of(job->then)->key;
    if (std::any_of(jobs.begin(), job, [&](auto& x) { return first_put_of(x.then)->key == key; }))
      return taken_name_error(key);
  }
  return {};
}

// -- replies --------------------------------------------------------------------------------------

void add_asker(kv::txn_block& job, std::string key, const kv::envelope& reply) {
  job.conditions.clear();
  job.otherwise.clear();
  job.then.push_back(put(std::move(key), kv::write_envelope(reply)));
}

/// The content of the record's envelope is `POSITION/KEY/`.
std::string asker_path(std::string_view asked_key, std::string_view record) {
  const auto reply = read_asker_record(record);
  if (!reply)
    return {};
  auto inbox = reply->content.view();
  inbox.remove_prefix(inbox.find('/') + 1);
  const auto set = asked_key.substr(kv::entity_keys.size());
  return std::string{set.substr(0, set.find('/') + 1)}.append(inbox.substr(0, inbox.find('/')));
}

kv::txn_block withdraw_asked_job(const queue_keys& keys, std::string_view name,
                                 const std::string& key) {
  kv::put_step rewrite{key, {}, {}};
  rewrite.keep_value = true;
  // The leader deletes the job's details.
  return {{txns::key_exists(key), txns::key_exists(keys.claim_key(name))},
          {std::move(rewrite)},
          {erase(keys.waiting_key(name))}};
}

kv::txn_block remove_cancelled_job(const queue_keys& keys, std::string_view name,
                                   revision modified) {
  auto out = make_block_if_unclaimed(keys, name, modified);
  out.then = {erase(keys.waiting_key(name)), erase(keys.details_key(name))};
  return out;
}

void add_reply_steps(kv::txn_block& block, const job_write_context& context, const job_asker& asker,
                     const result<std::string_view>& outcome) {
  block.conditions.push_back(mod_revision_equals(asker.key, asker.mod_revision));
  block.then.push_back(erase(asker.key));
  auto reply = read_asker_record(asker.record);
  if (!reply)
    return;
  const auto writer = context.rng.next();
  auto key = inboxes_beside(asker.key).append(reply->content.view())
             + kv::message_id(context.store_revision, writer, context.rng.next());
  reply->period_ms = context.wall_ms;
  reply->code = static_cast<std::uint16_t>(outcome ? errc::none : outcome.error().code);
  reply->content = shared_bytes::copy_of(outcome ? outcome->substr(0, limits::job_bytes_max)
                                                 : outcome.error().message);
  block.then.push_back(put(std::move(key), kv::write_envelope(*reply)));
}

result<std::string_view> outcome_for_asker(const kv::attempt_result& attempt, bool has_room) {
  const auto text = attempt.output_or_error.view();
  if (!is_refusal(attempt))
    return has_room && text != dropped_result ? result<std::string_view>{text}
                                              : lost_result_error();
  const auto bytes_max = has_room ? limits::job_error_text_bytes_max : full_store_error_bytes_max;
  return error{errc::refused,
               std::string{base::truncate_utf8(without_mark(text, refusal_mark), bytes_max)}};
}

error lost_result_error() {
  return make_error(
    errc::response_lost,
    "The job is done, but its result exceeded 1 MiB, or the store was too full for it.");
}

} // namespace quorate::queues
