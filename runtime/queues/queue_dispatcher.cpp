#include "runtime/queues/queue_dispatcher.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/base/trace_context.hpp"
#include "runtime/queues/check_timing.hpp"
#include "runtime/queues/outcome_marks.hpp"
#include "runtime/queues/recorded_results.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

namespace quorate::queues {

namespace {

/// A worker counts as present for this long after its last poll.
constexpr std::uint64_t worker_timeout_ms = 3'000;

} // namespace

queue_dispatcher::queue_dispatcher(const std::string& name, time_zone_lookup zones,
                                   std::vector<completed_poll>& replies)
  : state_(name, std::move(zones)),
    replies_(replies) {
  // nop
}

// -- polls ----------------------------------------------------------------------------------------

void queue_dispatcher::add_poll(membership::request_token token, kv::poll_request request,
                                std::uint64_t now_ms) {
  const auto lease = request.lease;
  open_poll added;
  added.token = token;
  added.deadline_ms = now_ms + std::min(request.wait_ms, limits::poll_wait_ms_max);
  added.request = std::move(request);
  auto& sender = workers_[lease];
  const bool is_single_request = added.request.sequence >= kv::single_request_sequence;
  if (!is_single_request && added.request.sequence < sender.last_poll_sequence)
    return send_empty_reply(added);
  if (const auto old = open_polls_.find(lease);
      old != open_polls_.end() && sender.last_poll_sequence < kv::single_request_sequence) {
    // A retry of the same poll replaces the first attempt. The client may be waiting for either
    // attempt, so the first gets a retryable error instead of an empty reply.
    if (added.request.sequence == sender.last_poll_sequence)
      replies_.push_back(
        {old->second.token, make_error(errc::no_leader, "The poll was repeated.")});
    else
      send_empty_reply(old->second);
    open_polls_.erase(old);
  }
  sender.last_poll_sequence = added.request.sequence;
  if (!is_single_request || !sender.policy)
    sender.policy = added.request.policy;
  sender.active_until_ms = added.request.is_draining ? 0 : now_ms + worker_timeout_ms;
  workers_active_until_ms_ = std::max(workers_active_until_ms_, sender.active_until_ms);
  open_polls_.emplace(lease, std::move(added));
}

void queue_dispatcher::send_empty_reply(const open_poll& poll) {
  kv::poll_reply reply;
  reply.results.assign(poll.request.results.size(), kv::job_result_status::resend_later);
  replies_.push_back({poll.token, std::move(reply)});
}

void queue_dispatcher::fail_open_polls(const error& reason) {
  for (const auto& [lease, poll] : std::exchange(open_polls_, {}))
    replies_.push_back({poll.token, reason});
}

void queue_dispatcher::expire_polls(std::uint64_t now_ms) {
  for (auto next = open_polls_.begin(); next != open_polls_.end();) {
    // An empty reply would tell a draining worker that it has no claims, so the poll is refused.
    if (now_ms < next->second.deadline_ms + limits::poll_wait_ms_max) {
      ++next;
      continue;
    }
    replies_.push_back({next->second.token,
                        make_error(errc::no_leader, "The leader is still indexing the queues.")});
    next = open_polls_.erase(next);
  }
}

void queue_dispatcher::remove_dead_workers(const kv::store& store) {
  for (auto next = workers_.begin(); next != workers_.end();) {
    const bool is_needed = store.leases().find(next->first) != nullptr
                           || open_polls_.count(next->first) != 0
                           || next->second.unapplied_claims != 0;
    next = is_needed ? std::next(next) : workers_.erase(next);
  }
}

// -- planning an entry ----------------------------------------------------------------------------

void queue_dispatcher::build_log_entry(const leader_state& leader, base::random& rng,
                                       dispatch_entry& entry) {
  for (; !unapplied_reservations_.empty()
         && unapplied_reservations_.front().index <= leader.applied_index;
       unapplied_reservations_.pop_front())
    release_reservation(unapplied_reservations_.front(), leader.wall_ms);
  for (auto next = open_polls_.begin(); next != open_polls_.end();) {
    auto& poll = next->second;
    if (leader.store.leases().find(next->first) == nullptr) {
      poll.request.free_slots = 0;
      // A proposed result may have been recorded before the lease ended.
      if (!poll.are_results_processed || poll.request.results.empty()) {
        replies_.push_back({poll.token, make_error(errc::lease_unknown)});
        next = open_polls_.erase(next);
        continue;
      }
    }
    if (!poll.are_results_processed && entry.has_capacity())
      record_job_results(leader, rng, poll, entry);
    ++next;
  }
  state_.run_maintenance(leader, rng, entry, current_reservation_.job_names);
  if (should_run_checks(leader))
    run_checks(leader, rng, entry);
  assign_ready_jobs(leader, rng, entry);
}

bool queue_dispatcher::should_run_checks(const leader_state& leader) const {
  if (!state_.is_check_due(leader.wall_ms, has_active_worker(leader.now_ms))
      && !state_.attempts().deadlines().has_due_entry(leader.now_ms))
    return false;
  const auto oldest = std::find_if(unapplied_reservations_.begin(), unapplied_reservations_.end(),
                                   [](const auto& x) { return x.checked_at_ms.has_value(); });
  return oldest == unapplied_reservations_.end()
         || leader.now_ms < *oldest->checked_at_ms + check_write_delay_ms_max;
}

void queue_dispatcher::run_checks(const leader_state& leader, base::random& rng,
                                  dispatch_entry& entry) {
  const auto transactions_before = entry.transaction_count();
  fail_timed_out_attempts(leader, rng, entry);
  state_.run_checks(leader, rng, has_active_worker(leader.now_ms), entry);
  if (entry.transaction_count() != transactions_before)
    current_reservation_.checked_at_ms = leader.now_ms;
}

void queue_dispatcher::record_job_results(const leader_state& leader, base::random& rng,
                                          open_poll& poll, dispatch_entry& entry) {
  const auto& request = poll.request;
  const auto& keys = state_.keys();
  poll.are_results_processed = true;
  txn_builder batch;
  std::set<std::string_view> changed; // A transaction may change a key only once.
  for (const auto& attempt : request.results) {
    if (!entry.has_capacity(batch.estimated_bytes()))
      break;
    const bool holds_claim = state_.index().has_claim(attempt.claim, request.lease)
                             || mutated(mutant::job_recorded_without_claim);
    if (!holds_claim || !changed.insert(attempt.claim.name).second)
      continue;
    const auto job = state_.find_job(leader.store, attempt.claim.name);
    if (!job || attempt.outcome == kv::attempt_outcome::released) {
      batch.add(release_job(keys, attempt.claim));
    } else if (!completes_job(attempt)) {
      batch.add(fail_job(state_.make_write_context(leader, rng), *job, attempt, request.worker,
                         request.policy));
    } else {
      batch.add(record_completion(leader, rng, *job, attempt, entry));
    }
  }
  poll.has_results_in_entry = !batch.empty();
  entry.add(std::move(batch));
}

/// In a full store, the asker's copy of the result takes precedence over the retained copy.
kv::txn_block queue_dispatcher::record_completion(const leader_state& leader, base::random& rng,
                                                  const stored_job& job,
                                                  const kv::attempt_result& attempt,
                                                  dispatch_entry& entry) const {
  const auto& output = attempt.output_or_error;
  const auto free_bytes = std::max(job.record.value.size(), dropped_result.size());
  const bool has_room = entry.reserve_job_result_bytes(output.size()
                                                       - std::min(output.size(), free_bytes));
  const bool keeps_output = has_room
                            && (!job.asker || output.size() <= dropped_result.size()
                                || entry.reserve_job_result_bytes(output.size()));
  auto out = complete_job(
    state_.keys(), attempt.claim,
    keeps_output ? output : shared_bytes::copy_of(dropped_form_of(output.view())),
    entry.lease_for_completed_job(), state_.has_job_details(attempt.claim.name));
  if (job.asker)
    add_reply_steps(out, state_.make_write_context(leader, rng), *job.asker,
                    outcome_for_asker(attempt, has_room));
  return out;
}

void queue_dispatcher::fail_timed_out_attempts(const leader_state& leader, base::random& rng,
                                               dispatch_entry& entry) {
  auto& deadlines = state_.attempts().deadlines();
  txn_builder batch;
  for (std::size_t i = 0; i < limits::jobs_per_batch_max && deadlines.has_due_entry(leader.now_ms)
                          && entry.has_capacity(batch.estimated_bytes());
       ++i) {
    const auto name = deadlines.earliest_name();
    deadlines.set_due_time(name, leader.now_ms + check_retry_ms);
    const auto* claim = leader.store.find_content(state_.keys().claim_key(name));
    const auto job = state_.find_job(leader.store, name);
    if (claim == nullptr || !job)
      continue;
    // A new leader doesn't know the policy of a worker that hangs. The job is then retried soon, so
    // that the policy of its next worker decides.
    constexpr kv::retry_policy prompt_retry{UINT32_MAX, UINT32_MAX, 1'000, 1'000};
    const auto worker = workers_.find(claim->lease);
    const auto policy = worker != workers_.end() ? worker->second.policy : std::nullopt;
    batch.add(fail_job(state_.make_write_context(leader, rng), *job,
                       timed_out_result({name, claim->create_revision}, job->details.timeout_ms),
                       std::string{claim->value.view()}, policy.value_or(prompt_retry)));
  }
  entry.add(std::move(batch));
}

void queue_dispatcher::on_proposed(const result<log_index>& index, std::uint64_t wall_ms) {
  auto planned = std::exchange(current_reservation_, {});
  planned.index = index.value_or(log_index{});
  if (planned.index)
    for (const auto& [lease, count] : planned.claim_counts_by_worker)
      workers_.at(lease).last_entry_index = planned.index;
  for (auto next = open_polls_.begin(); next != open_polls_.end();) {
    auto& poll = next->second;
    auto& sender = workers_.at(next->first);
    if (std::exchange(poll.has_results_in_entry, false)) {
      if (!index) {
        replies_.push_back({poll.token, index.error()});
        next = open_polls_.erase(next);
        continue;
      }
      sender.last_entry_index = planned.index;
    }
    // A poll that doesn't wait for jobs still waits for this entry, which may fire a schedule.
    const bool awaits_entry = poll.request.wait_ms == 0 && poll.request.free_slots != 0;
    if (poll.are_results_processed && !poll.reply_after_index)
      poll.reply_after_index = std::max(sender.last_entry_index,
                                        awaits_entry ? planned.index : log_index{});
    ++next;
  }
  if (planned.index)
    unapplied_reservations_.push_back(std::move(planned));
  else
    release_reservation(planned, wall_ms);
}

void queue_dispatcher::release_reservation(const entry_reservation& ended, std::uint64_t wall_ms) {
  for (const auto& name : ended.job_names)
    state_.index().set_job_reserved(name, false, wall_ms);
  for (const auto& [lease, count] : ended.claim_counts_by_worker) {
    auto& worker = workers_.at(lease);
    worker.unapplied_claims -= count;
    worker.has_unapplied_suspect = worker.has_unapplied_suspect && worker.unapplied_claims != 0;
    unapplied_claim_count_ -= count;
  }
}

// -- replies --------------------------------------------------------------------------------------

void queue_dispatcher::send_replies(const leader_state& leader) {
  for (auto next = open_polls_.begin(); next != open_polls_.end();) {
    const auto& poll = next->second;
    auto reply = poll.reply_after_index && *poll.reply_after_index <= leader.applied_index
                   ? try_make_reply(poll, leader)
                   : std::nullopt;
    if (!reply) {
      ++next;
      continue;
    }
    replies_.push_back({poll.token, std::move(*reply)});
    next = open_polls_.erase(next);
  }
}

/// Returns `nullopt` if there is nothing to report and the poll should stay open.
std::optional<kv::poll_reply> queue_dispatcher::try_make_reply(const open_poll& poll,
                                                               const leader_state& leader) const {
  const auto& request = poll.request;
  const auto& claims = state_.index().claims_of(request.lease);
  const auto unacknowledged = state_.index().count_claims_after(request.lease,
                                                                request.last_received_token);
  kv::poll_reply reply;
  std::size_t held = request.held_claim_count;
  reply.results.reserve(request.results.size());
  for (const auto& attempt : request.results) {
    const bool is_held = state_.index().has_claim(attempt.claim, request.lease);
    held += is_held ? 1 : 0;
    reply.results.push_back(
      is_held ? kv::job_result_status::resend_later
              : status_in_store(leader.store, state_.keys(), attempt, request.worker));
  }
  reply.has_claim_list = claims.size() - unacknowledged != held;
  // Even a timed-out poll waits until its proposed claims are applied, because an HTTP worker
  // doesn't poll again and would never receive those jobs.
  const bool has_waited = leader.now_ms >= poll.deadline_ms
                          && workers_.at(request.lease).unapplied_claims == 0;
  if (unacknowledged == 0 && reply.results.empty() && !reply.has_claim_list && !has_waited)
    return std::nullopt;
  if (reply.has_claim_list)
    for (const auto& [token, name] : claims)
      if (token <= request.last_received_token)
        reply.claims.push_back({std::string{name}, token});
  add_new_claims_to_reply(request, leader.store, reply);
  for (const auto& name : state_.replies().cancelled_jobs())
    if (const auto* claim = state_.index().find_claim(name);
        claim != nullptr && claim->lease == request.lease)
      reply.cancelled_claims.push_back({name, claim->token});
  reply.schedule_problem = state_.schedule_problem();
  return reply;
}

/// Adds the worker's unacknowledged jobs to the reply in their order, up to a size limit. Claims
/// with the same fencing token are never split across replies, because the worker acknowledges by
/// token.
void queue_dispatcher::add_new_claims_to_reply(const kv::poll_request& request,
                                               const kv::store& store,
                                               kv::poll_reply& reply) const {
  const auto& claims = state_.index().claims_of(request.lease);
  std::size_t bytes = 0;
  bool is_traced = false;
  for (auto next = claims.lower_bound({revision{request.last_received_token.value + 1}, {}});
       next != claims.end()
       && (bytes < limits::job_batch_bytes || next->first == reply.last_received_token);
       ++next) {
    reply.last_received_token = next->first;
    std::string name{next->second};
    const auto job = state_.find_job(store, name);
    // The job was deleted. The next reply lists its orphaned claim, which the worker then releases.
    if (!job)
      continue;
    bytes += name.size() + job->record.value.size();
    is_traced = is_traced || !job->details.traceparent.empty();
    reply.jobs.push_back({{std::move(name), next->first},
                          shared_bytes::copy_of(job->record.value),
                          job->record.failed_attempts,
                          job->details.timeout_ms});
  }
  state_.index().sort_by_start_order(reply.jobs);
  if (is_traced)
    for (const auto& each : reply.jobs) {
      const auto details = state_.find_job(store, each.claim.name)->details;
      reply.traceparents.push_back(
        base::pack_trace_context(details.traceparent, details.tracestate));
    }
}

// -- observers ------------------------------------------------------------------------------------

bool queue_dispatcher::has_pending_work(const leader_state& leader) const {
  const bool has_ready_job = startable_job_count() != 0
                             && state_.index().next_ready_job() != nullptr;
  return state_.is_maintenance_due(leader.wall_ms) || should_run_checks(leader)
         || std::any_of(open_polls_.begin(), open_polls_.end(), [&](const auto& entry) {
              return !entry.second.are_results_processed
                     || (has_ready_job && unapplied_reservations_.empty()
                         && entry.first != withheld_worker_ && free_slots_of(entry.second) != 0
                         && !mutated(mutant::busy_worker_blocks_queue));
            });
}

bool queue_dispatcher::needs_step(const leader_state& leader) const {
  return has_pending_work(leader)
         || std::any_of(open_polls_.begin(), open_polls_.end(), [&](const auto& entry) {
              return leader.now_ms >= entry.second.deadline_ms;
            });
}

kv::queue_summary queue_dispatcher::summary(const leader_state& leader) const {
  kv::queue_summary out;
  state_.summarize(out, leader.wall_ms);
  for (const auto& [lease, known] : workers_)
    if (leader.now_ms < known.active_until_ms && leader.store.leases().find(lease) != nullptr)
      ++out.worker_count;
  return out;
}

} // namespace quorate::queues
