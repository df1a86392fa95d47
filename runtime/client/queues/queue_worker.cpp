#include "runtime/client/queues/queue_worker.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/base/trace_context.hpp"
#include "runtime/queues/outcome_marks.hpp"

#include <algorithm>
#include <iterator>
#include <variant>

namespace quorate::queues {

namespace {

/// The backoff after a refusal that only an operator can end, such as a missing permission.
constexpr std::uint64_t permanent_error_backoff_ms = 5'000;
/// Time that a busy worker waits for more results before it polls. Short jobs that start together
/// finish together, and sending the first result alone would delay the others by a consensus round.
constexpr std::uint64_t result_batching_delay_ms = 3;

/// Returns the failure's text, with the mark of a refusal or a postponement. The code decides, so
/// that a text from elsewhere can't change the outcome.
std::string marked_cause_of(const error& failure) {
  if (failure.code == errc::refused)
    return std::string{refusal_mark} + failure.message;
  auto cause = failure.message.empty() ? std::string{message_of(failure.code)} : failure.message;
  if (base::has_trait(failure.code, base::out_of_space))
    return std::string{postponement_mark} + cause;
  if (has_mark(cause, refusal_mark)
      || (has_mark(cause, postponement_mark) && failure.code != errc::overloaded))
    cause.insert(0, " ");
  return cause;
}

} // namespace

kv::attempt_result to_attempt_result(kv::job_claim claim, result<std::string> returned) {
  if (returned && returned->size() > limits::job_bytes_max)
    returned = std::string{dropped_result}; // Another attempt would only repeat the side effects.
  if (returned && has_mark(*returned, refusal_mark))
    returned = make_error(errc::invalid_argument, "A result must not start with the reserved text '"
                                                    + std::string{refusal_mark} + "'.");
  if (returned)
    return {std::move(claim), kv::attempt_outcome::done, std::move(*returned)};
  const auto& failure = returned.error();
  const auto cause = marked_cause_of(failure);
  const bool is_final = failure.code == errc::job_rejected || failure.code == errc::refused;
  return {std::move(claim), is_final ? kv::attempt_outcome::rejected : kv::attempt_outcome::failed,
          shared_bytes::copy_of(base::truncate_utf8(cause, limits::job_error_text_bytes_max))};
}

error dropped_result_error(const std::string& job) {
  return make_error(errc::memory_full,
                    "The job '" + job + "' is done, but the full store has dropped its result.");
}

bool is_invalid_request(errc code) noexcept {
  return code == errc::invalid_argument || code == errc::value_too_large
         || code == errc::key_too_large || code == errc::duplicate_key;
}

queue_worker::queue_worker(worker_options options)
  : options_(std::move(options)),
    next_sequence_(options_.first_poll_sequence) {
  // nop
}

// -- attempts -------------------------------------------------------------------------------------

void queue_worker::set_lease(lease_id lease) {
  if (lease == std::exchange(lease_, lease))
    return;
  effects_.orphaned_count += running_attempts_.size();
  while (!running_attempts_.empty())
    abandon_attempt(running_attempts_.begin());
  // Claims from these polls belong to the old lease, so ignore the replies.
  for (auto& [id, poll] : std::exchange(polls_in_flight_, {}))
    std::move(poll.results.begin(), poll.results.end(), std::back_inserter(unsent_results_));
  const auto unconfirmed = std::count_if(unsent_results_.begin(), unsent_results_.end(),
                                         [](const auto& x) { return x.attempt_number != 0; });
  effects_.orphaned_count += static_cast<std::size_t>(unconfirmed);
  if (unconfirmed != 0)
    effects_.problems.push_back(make_error(
      errc::lease_unknown, "The worker's lease ended before the cluster confirmed the results of "
                             + std::to_string(unconfirmed) + " of its jobs, which may run again."));
  for (auto& each : std::exchange(unsent_results_, {}))
    end_attempt(std::move(each), false);
  for (auto& [id, commit] : commits_)
    commit.is_claim_held = false;
  newest_claim_token_ = {};
}

void queue_worker::release_unstarted_jobs() {
  for (; !running_attempts_.empty(); --running_handler_count_)
    release_claim(take_attempt(running_attempts_.begin()).claim);
}

void queue_worker::close() {
  set_lease({});
  unsent_commits_.clear();
  for (auto& [id, commit] : std::exchange(commits_, {}))
    end_attempt(std::move(commit.done), false);
}

void queue_worker::start_attempt(kv::assigned_job job, std::string traceparent,
                                 std::uint64_t now_ms) {
  if (is_draining_ || running_handler_count_ >= options_.concurrency)
    return release_claim(std::move(job.claim));
  const attempt_id id{++last_attempt_id_};
  if (job.timeout_ms == 0)
    job.timeout_ms = options_.default_job_timeout_ms;
  job.timeout_ms = std::min(job.timeout_ms, limits::job_duration_ms_max);
  const attempt started{job.claim, std::max(job.failed_attempts + 1, 1U), job.timeout_ms,
                        now_ms + job.timeout_ms, traceparent};
  if (job.timeout_ms != 0)
    attempt_deadlines_.emplace(started.deadline_ms, id);
  running_attempts_.emplace_hint(running_attempts_.end(), id, started);
  ++running_handler_count_;
  effects_.jobs_to_start.push_back({id, std::move(job), std::move(traceparent)});
}

void queue_worker::release_claim(kv::job_claim claim) {
  unsent_results_.push_back({{std::move(claim), kv::attempt_outcome::released, {}}});
}

void queue_worker::end_attempt(pending_result ended, bool is_recorded) {
  const bool is_released = ended.content.outcome == kv::attempt_outcome::released;
  if (ended.attempt_number != 0)
    effects_.ended_attempts.push_back({std::move(ended.content), ended.attempt_number,
                                       is_recorded && !is_released, std::move(ended.traceparent)});
}

queue_worker::attempt queue_worker::take_attempt(attempt_map::iterator running) {
  attempt_deadlines_.erase({running->second.deadline_ms, running->first});
  return std::move(running_attempts_.extract(running).mapped());
}

/// Marks an attempt as lost. Its worker slot stays occupied until the handler returns.
void queue_worker::abandon_attempt(attempt_map::iterator running) {
  effects_.lost_attempts.push_back(running->first);
  auto lost = take_attempt(running);
  end_attempt({{std::move(lost.claim), kv::attempt_outcome::released, {}},
               lost.number,
               std::move(lost.traceparent)},
              false);
}

void queue_worker::on_handler_returned(attempt_id id, result<std::string> returned,
                                       kv::txn writes) {
  QUORATE_CHECK(running_handler_count_ > 0, "attempt", id.value);
  --running_handler_count_;
  const auto found = running_attempts_.find(id);
  if (found == running_attempts_.end())
    return;
  auto ended = take_attempt(found);
  pending_result pending{to_attempt_result(std::move(ended.claim), std::move(returned)),
                         ended.number, std::move(ended.traceparent)};
  if (pending.content.outcome == kv::attempt_outcome::done && !writes.blocks.empty())
    start_commit(id, std::move(pending), std::move(writes));
  else
    unsent_results_.push_back(std::move(pending));
}

void queue_worker::expire_attempts(std::uint64_t now_ms) {
  while (!attempt_deadlines_.empty() && attempt_deadlines_.begin()->first <= now_ms) {
    const auto id = attempt_deadlines_.begin()->second;
    auto expired = take_attempt(running_attempts_.find(id));
    effects_.lost_attempts.push_back(id);
    unsent_results_.push_back({timed_out_result(std::move(expired.claim), expired.timeout_ms),
                               expired.number, std::move(expired.traceparent)});
  }
}

// -- polls ----------------------------------------------------------------------------------------

std::size_t queue_worker::free_slots() const noexcept {
  const auto busy = running_handler_count_ + commits_.size();
  return is_draining_ ? 0 : options_.concurrency - std::min(options_.concurrency, busy);
}

bool queue_worker::is_drained() const noexcept {
  const bool is_refused = backoff_.has_failed() && !sharding::is_transient(last_poll_error().code);
  return is_draining_ && running_handler_count_ == 0 && commits_.empty() && unsent_results_.empty()
         && polls_in_flight_.empty() && (is_drain_confirmed_ || !lease_ || is_refused);
}

bool queue_worker::is_settled() const noexcept {
  return is_drain_confirmed_ && unsent_results_.empty()
         && std::all_of(polls_in_flight_.begin(), polls_in_flight_.end(),
                        [](const auto& x) { return x.second.results.empty(); });
}

bool queue_worker::should_poll() const {
  if (!lease_)
    return false;
  const auto latest = polls_in_flight_.find(request_id{next_sequence_ - 1});
  if (latest == polls_in_flight_.end())
    return !unsent_results_.empty() || !running_attempts_.empty() || !is_drain_confirmed_;
  // A poll with results returns promptly. Wait for its reply, or the next poll's count of held
  // claims would be ambiguous.
  const auto& last = latest->second;
  if (!last.results.empty())
    return false;
  return !unsent_results_.empty() || last.newest_claim_token != newest_claim_token_
         || free_slots() > last.free_slots || is_draining_ != last.is_draining;
}

queue_worker::effects queue_worker::take_effects(std::uint64_t now_ms) {
  expire_attempts(now_ms);
  send_commits(now_ms);
  if (now_ms >= batch_results_until_ms_ || running_attempts_.empty())
    batch_results_until_ms_ = 0;
  if (backoff_.may_send(now_ms) && batch_results_until_ms_ == 0 && should_poll())
    send_poll();
  check_invariants();
  return std::exchange(effects_, {});
}

void queue_worker::send_poll() {
  sent_poll sent{newest_claim_token_, 0, is_draining_, {}};
  kv::poll_request poll;
  const auto retry_batch_size = unsent_results_.empty() ? std::nullopt
                                                        : unsent_results_.front().retry_batch_size;
  for (std::size_t bytes = 0;
       !unsent_results_.empty() && bytes < limits::job_batch_bytes
       && poll.results.size() < retry_batch_size.value_or(limits::jobs_per_batch_max)
       && unsent_results_.front().retry_batch_size == retry_batch_size;) {
    bytes += unsent_results_.front().content.output_or_error.size();
    poll.results.push_back(unsent_results_.front().content);
    sent.results.push_back(std::move(unsent_results_.front()));
    unsent_results_.pop_front();
  }
  // Count unsent results as occupied slots, so that they can't pile up without bound.
  sent.free_slots = static_cast<std::uint32_t>(free_slots()
                                               - std::min(free_slots(), unsent_results_.size()));
  if (retry_batch_size) // New jobs could time out while their results wait for the retries.
    sent.free_slots = 0;
  poll.queue = options_.queue;
  poll.worker = options_.process;
  poll.lease = lease_;
  poll.sequence = next_sequence_++;
  poll.last_received_token = newest_claim_token_;
  poll.held_claim_count = static_cast<std::uint32_t>(running_attempts_.size()
                                                     + unsent_results_.size());
  for (const auto& [id, commit] : commits_)
    poll.held_claim_count += commit.is_claim_held ? 1 : 0;
  poll.free_slots = sent.free_slots;
  poll.wait_ms = !has_joined_ || (is_draining_ && !is_drain_confirmed_)
                   ? 0
                   : options_.long_poll_wait_ms;
  poll.is_draining = is_draining_;
  poll.policy = options_.policy;
  const request_id id{poll.sequence};
  polls_in_flight_.emplace(id, std::move(sent));
  effects_.requests.emplace_back(
    id, sharding::request{kv::store_request{std::move(poll)}, sharding::never});
}

void queue_worker::on_store_reply(request_id id, sharding::store_response response,
                                  std::uint64_t now_ms) {
  if (commits_.count(id) != 0)
    return on_commit_reply(id, std::move(response), now_ms);
  if (!response)
    return on_poll_completed(id, response.error(), now_ms);
  if (auto* reply = std::get_if<kv::poll_reply>(&*response))
    return on_poll_completed(id, std::move(*reply), now_ms);
  on_poll_completed(id, make_error(errc::malformed, "The response has an unexpected type."),
                    now_ms);
}

void queue_worker::on_poll_completed(request_id id, result<kv::poll_reply> reply,
                                     std::uint64_t now_ms) {
  auto entry = polls_in_flight_.extract(id);
  if (!entry)
    return;
  auto& poll = entry.mapped();
  if (reply && reply->results.size() != poll.results.size())
    reply = make_error(errc::malformed, "The response doesn't match the poll.");
  const bool is_latest = is_latest_poll(id);
  if (reply) {
    // Only a reply without new claims confirms the drain, because a reply with claims may have been
    // truncated.
    if (is_latest && poll.is_draining)
      is_drain_confirmed_ = is_drain_confirmed_ || !reply->last_received_token;
    on_reply(poll, std::move(*reply), now_ms);
  } else if (is_latest) {
    on_refusal(poll, reply.error(), now_ms);
  }
  unsent_results_.insert(unsent_results_.begin(), std::make_move_iterator(poll.results.begin()),
                         std::make_move_iterator(poll.results.end()));
}

/// Handles a successful poll. On return, `poll.results` holds only the results that must be sent
/// again.
void queue_worker::on_reply(sent_poll& poll, kv::poll_reply reply, std::uint64_t now_ms) {
  has_joined_ = true;
  backoff_.record_success();
  auto sent = std::exchange(poll.results, {});
  for (std::size_t i = 0; i < sent.size(); ++i) {
    const auto status = reply.results[i];
    if (status == kv::job_result_status::output_dropped)
      effects_.problems.push_back(dropped_result_error(sent[i].content.claim.name));
    if (status == kv::job_result_status::resend_later)
      poll.results.push_back(std::move(sent[i]));
    else
      end_attempt(std::move(sent[i]), status != kv::job_result_status::stale_claim);
  }
  if (reply.has_claim_list)
    reconcile_claims(poll, reply.claims);
  reply.traceparents.resize(reply.jobs.size());
  for (std::size_t i = 0; i < reply.jobs.size(); ++i)
    // Otherwise another reply has delivered the job.
    if (reply.jobs[i].claim.claim_token > newest_claim_token_)
      start_attempt(std::move(reply.jobs[i]), base::read_trace_context(reply.traceparents[i]),
                    now_ms);
  if (!reply.cancelled_claims.empty())
    report_cancellations(reply.cancelled_claims);
  newest_claim_token_ = std::max(newest_claim_token_, reply.last_received_token);
  if (reply.jobs.size() > 1 && reply.jobs.size() >= poll.free_slots) // The queue has a backlog.
    batch_results_until_ms_ = now_ms + result_batching_delay_ms;
  if (!reply.schedule_problem.empty()
      && reply.schedule_problem != std::exchange(last_reported_problem_, reply.schedule_problem))
    effects_.problems.push_back(make_error(errc::invalid_argument, reply.schedule_problem));
}

void queue_worker::report_cancellations(const std::vector<kv::job_claim>& cancelled) {
  std::set<std::pair<revision, std::string_view>> claims;
  for (const auto& claim : cancelled)
    claims.emplace(claim.claim_token, claim.name);
  for (const auto& [id, running] : running_attempts_)
    if (claims.count({running.claim.claim_token, running.claim.name}) != 0)
      effects_.cancelled_attempts.push_back(id);
}

/// Reconciles with the leader's list of this worker's claims: abandons running attempts that aren't
/// listed, and releases listed claims that the worker doesn't know.
void queue_worker::reconcile_claims(const sent_poll& poll,
                                    const std::vector<kv::job_claim>& listed) {
  std::set<std::pair<revision, std::string_view>> unknown;
  for (const auto& claim : listed)
    unknown.emplace(claim.claim_token, claim.name);
  for (auto next = running_attempts_.begin(); next != running_attempts_.end();) {
    const auto current = next++;
    const auto& claim = current->second.claim;
    if (unknown.erase({claim.claim_token, claim.name}) == 0
        && claim.claim_token <= poll.newest_claim_token)
      abandon_attempt(current);
  }
  for (auto& [id, commit] : commits_) {
    const auto& claim = commit.done.content.claim;
    if (unknown.erase({claim.claim_token, claim.name}) == 0
        && claim.claim_token <= poll.newest_claim_token)
      commit.is_claim_held = false;
  }
  const auto remove_known = [&unknown](const auto& results) {
    for (const auto& each : results)
      unknown.erase({each.content.claim.claim_token, each.content.claim.name});
  };
  remove_known(unsent_results_);
  remove_known(poll.results);
  for (const auto& [id, other] : polls_in_flight_)
    remove_known(other.results);
  for (const auto& [token, name] : unknown)
    release_claim({std::string{name}, token});
}

void queue_worker::on_refusal(sent_poll& poll, const error& reason, std::uint64_t now_ms) {
  if (is_invalid_request(reason.code) && !poll.results.empty())
    return handle_refused_results(poll.results, reason);
  if (reason.code != backoff_.last_error().code && reason.code != errc::lease_unknown)
    effects_.problems.push_back(reason);
  backoff_.record_failure(now_ms, reason);
  if (sharding::is_transient(reason.code))
    return;
  backoff_.delay_next_request(now_ms, is_invalid_request(reason.code) ? sharding::never - now_ms
                                                                      : permanent_error_backoff_ms);
}

/// Handles results that the cluster refused as invalid. A batch is retried in halves. A
/// single refused success is resent as a failure, and a refused failure as a release of the claim.
/// A refused release is dropped, so that the claim ends with the lease.
void queue_worker::handle_refused_results(std::vector<pending_result>& results,
                                          const error& reason) {
  if (mutated(mutant::refused_results_repeated))
    return;
  for (auto& each : results)
    each.retry_batch_size = (results.size() + 1) / 2;
  if (results.size() > 1)
    return;
  auto& refused = results.front().content;
  const auto cause = "The cluster refused the result: " + to_string(reason);
  effects_.problems.push_back(
    make_error(reason.code, "The job '" + refused.claim.name + "': " + cause));
  if (refused.outcome == kv::attempt_outcome::released)
    end_attempt(std::move(std::exchange(results, {}).front()), false);
  else if (refused.outcome == kv::attempt_outcome::done)
    refused = {refused.claim, kv::attempt_outcome::failed, cause};
  else
    refused = {refused.claim, kv::attempt_outcome::released, {}};
}

std::uint64_t queue_worker::due_ms() const {
  auto out = attempt_deadlines_.empty() ? sharding::never : attempt_deadlines_.begin()->first;
  for (const auto wait_ms :
       {backoff_.not_before_ms(), commit_backoff_.not_before_ms(), batch_results_until_ms_})
    if (wait_ms != 0)
      out = std::min(out, wait_ms);
  return out;
}

} // namespace quorate::queues
