#include "runtime/queues/recorded_results.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/queues/outcome_marks.hpp"
#include "runtime/queues/transitions.hpp"

namespace quorate::queues {

namespace {

bool is_failure_recorded(const kv::store& store, const queue_keys& keys,
                         const kv::attempt_result& attempt, std::string_view worker) {
  const auto& [name, token] = attempt.claim;
  const auto* job = store.find_content(keys.failed_key(name));
  if (job == nullptr && attempt.outcome == kv::attempt_outcome::failed) {
    job = store.find_content(keys.waiting_key(name));
    if (job != nullptr && job->create_revision > token) // This is a later job of that name.
      return false;
  }
  if (job == nullptr || job->mod_revision <= token)
    return false;
  const auto* stored = store.find_content(keys.details_key(name));
  if (stored == nullptr || stored->mod_revision < job->mod_revision)
    return true; // A full store records a failure without details.
  const auto details = parse_job_details(stored->value.view());
  const auto cause = attempt.output_or_error.view();
  return details.worker == worker
         && (details.failure_cause == base::truncate_utf8(cause, limits::job_error_text_bytes_max)
             || details.failure_cause == base::truncate_utf8(cause, full_store_error_bytes_max));
}

} // namespace

kv::job_result_status status_in_store(const kv::store& store, const queue_keys& keys,
                                      const kv::attempt_result& attempt, std::string_view worker) {
  using status = kv::job_result_status;
  if (attempt.outcome == kv::attempt_outcome::released)
    return status::recorded;
  // An older leader records a refusal as a failure.
  if (attempt.outcome != kv::attempt_outcome::done
      && is_failure_recorded(store, keys, attempt, worker))
    return status::recorded;
  if (!completes_job(attempt))
    return status::stale_claim;
  const auto* done = store.find_content(keys.done_key(attempt.claim.name));
  if (done == nullptr || done->create_revision <= attempt.claim.claim_token)
    return status::stale_claim;
  if (done->value.view() == attempt.output_or_error.view())
    return status::recorded;
  return done->value.view() == dropped_form_of(attempt.output_or_error.view())
           ? status::output_dropped
           : status::stale_claim;
}

} // namespace quorate::queues
