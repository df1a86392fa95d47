#include "runtime/client/caller.hpp"

#include "runtime/base/backoff.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/tables/error_table.hpp"
#include "runtime/client/replies.hpp"
#include "runtime/client/requests.hpp"

#include <algorithm>
#include <utility>

namespace quorate::client_side {

namespace {

/// The backoff may grow to a call's age divided by this number. Clients retry less often during a
/// long outage, but still notice a recovery within a fraction of the outage's duration.
constexpr std::uint64_t backoff_age_divisor = 16;
/// After `overloaded`, the backoff is at least the call's age divided by this number, because each
/// retry adds load.
constexpr std::uint64_t overload_age_divisor = 4;

} // namespace

caller::caller(caller_options from, base::random rng) : options_(std::move(from)), rng_(rng) {
  QUORATE_CHECK(options_.backoff_ms_min > 0 && options_.writes_in_flight_max > 0);
}

// -- calls ----------------------------------------------------------------------------------------

void caller::submit(call_id id, client_request request, std::uint64_t now_ms,
                    submit_options terms) {
  QUORATE_CHECK(id != session_call && id != probe_call && calls_.count(id) == 0, "call", id.value);
  if (auto fits = check_call(request); !fits)
    return finish(id, fits.error());
  if (calls_.size() >= options_.calls_waiting_max)
    return finish(id, make_error(errc::overloaded));
  if (terms.timeout_ms == 0) // Sending a write now would only make its outcome unknown.
    return finish(id, make_error(errc::deadline_exceeded));
  auto& pending = calls_[id];
  pending.request = std::move(request);
  if (!is_trusted(terms.requester))
    pending.requester = std::move(terms.requester);
  pending.abandoned = std::move(terms.abandoned);
  pending.started_ms = now_ms;
  pending.deadline_ms = now_ms + std::min(options_.deadline_ms, terms.timeout_ms);
  pending.backoff_ms = options_.backoff_ms_min;
  if (is_write(pending.request)) {
    waiting_writes_.push_back(id);
    schedule(id, pending);
    start_writes(now_ms);
  } else {
    start(id, pending, now_ms);
  }
}

/// Assigns sequence numbers to waiting writes and sends them in order, up to the in-flight limit.
void caller::start_writes(std::uint64_t now_ms) {
  if (waiting_writes_.empty())
    return;
  if (!session_) {
    if (sequences_.empty()) // Wait until the old session has no writes in flight.
      open_session(now_ms);
    return;
  }
  while (!waiting_writes_.empty()
         && next_sequence_ < lowest_pending_sequence() + options_.writes_in_flight_max) {
    const auto id = waiting_writes_.front();
    waiting_writes_.pop_front();
    auto found = calls_.find(id);
    if (found == calls_.end())
      continue; // The write expired while waiting.
    found->second.sequence = next_sequence_++;
    sequences_.emplace(found->second.sequence, id);
    start(id, found->second, now_ms);
  }
}

std::uint64_t caller::lowest_pending_sequence() const {
  return sequences_.empty() ? next_sequence_ : sequences_.begin()->first;
}

void caller::start(call_id id, pending_call& pending, std::uint64_t now_ms) {
  if (pending.abandoned != nullptr && *pending.abandoned) { // The next tick fails the call.
    pending.deadline_ms = pending.retry_ms = std::max<std::uint64_t>(now_ms, 1);
    return schedule(id, pending);
  }
  auto address = target_of(pending, now_ms);
  if (address.empty()) {
    pending.retry_ms = now_ms + options_.backoff_ms_max;
    return schedule(id, pending);
  }
  outgoing_request out;
  out.attempt = pending.attempt = next_attempt_++;
  pending.attempt_until_ms = std::min(pending.deadline_ms, now_ms + options_.attempt_ms_max);
  pending.target = std::move(address);
  choose_route(out, pending, now_ms);
  out.deadline_ms = pending.deadline_ms;
  if (!is_trusted(pending.requester))
    out.requester = pending.requester;
  attempts_.emplace(pending.attempt, id);
  schedule(id, pending);
  if (id == session_call) {
    out.content = kv::request{kv::open_session_request{}};
  } else if (is_write(pending.request)) {
    ++pending.attempts;
    out.content = write_request(pending);
  } else if (const auto* change = std::get_if<membership::reconfigure_request>(&pending.request)) {
    ++pending.attempts;
    out.content = *change;
  } else if (const auto* transfer = std::get_if<ops::transfer_request>(&pending.request)) {
    ++pending.attempts;
    out.content = *transfer;
  } else {
    out.content = read_request_of(pending.request); // Reads have no effect, so they aren't counted.
  }
  effects_.requests.push_back(std::move(out));
}

/// Encodes the write again for each attempt, because the acknowledged sequence number advances.
request_content caller::write_request(const pending_call& pending) const {
  return write_request_of(
    pending.request,
    {session_,
     pending.sequence + (mutated(mutant::client_renumbers_retries) ? pending.attempts - 1 : 0),
     mutated(mutant::client_acknowledges_unanswered) ? pending.sequence
                                                     : lowest_pending_sequence()});
}

void caller::open_session(std::uint64_t now_ms) {
  if (session_request_.attempt != 0)
    return probe_if_stalled(now_ms);
  if (session_request_.retry_ms > now_ms)
    return schedule(session_call, session_request_);
  if (session_request_.started_ms == 0)
    session_request_.started_ms = now_ms;
  session_request_.deadline_ms = now_ms + options_.deadline_ms;
  session_request_.backoff_ms = std::max(session_request_.backoff_ms, options_.backoff_ms_min);
  start(session_call, session_request_, now_ms);
}

// -- replies --------------------------------------------------------------------------------------

void caller::received(std::uint64_t attempt, reply_content reply, std::uint64_t now_ms) {
  auto found = attempts_.find(attempt);
  if (found == attempts_.end())
    return; // A late reply to an abandoned attempt.
  const auto id = found->second;
  if (id == probe_call)
    return on_probe_reply(reply, now_ms);
  if (id == direct_probe_call)
    return on_direct_probe_reply(reply);
  auto& pending = find(id);
  clear_attempt(id, pending);
  update_routes(pending, reply, now_ms);
  const auto* err = error_in(reply);
  if (err == nullptr && !pending.allows_follower)
    leader_ = pending.target;
  // A successful leadership transfer can also result in `not_leader`.
  const bool handed_over = std::holds_alternative<ops::transfer_request>(pending.request);
  if (err != nullptr && base::has_trait(err->code, base::never_executed) && !handed_over
      && pending.attempts > 0)
    --pending.attempts;
  if (err != nullptr && is_retryable(err->code, pending)) {
    if (!will_be_forwarded(pending))
      apply_leader_hint(*err, pending.target);
    if (err->code == errc::overloaded)
      pending.backoff_ms = std::max({pending.backoff_ms, options_.backoff_ms_max,
                                     (now_ms - pending.started_ms) / overload_age_divisor});
    pending.last_error = to_string(*err);
    // A node that refused immediately has proposed nothing; earlier attempts may have.
    return retry(id, pending, now_ms);
  }
  if (id == session_call)
    return on_session_reply(reply, now_ms);
  if (outcome_in(reply) == errc::session_expired)
    on_expired_session(id, pending, now_ms);
  else if (is_evicted_read_only_reply(reply)) // Nothing was written, so rerun it for a full reply.
    resubmit(id, pending, now_ms);
  else
    finish(id, to_client_reply(std::move(reply)));
  start_writes(now_ms);
}

/// Handles a write rejected because its session expired. After a single attempt the write certainly
/// had no effect, and continues in a new session. Otherwise an earlier attempt may have been
/// applied.
void caller::on_expired_session(call_id id, pending_call& pending, std::uint64_t now_ms) {
  session_ = kv::session_id{};
  if (pending.attempts > 1)
    return finish(id, make_error(errc::outcome_unknown));
  resubmit(id, pending, now_ms);
}

/// Queues the write for a new sequence number. Requires that it has had no effect so far.
void caller::resubmit(call_id id, pending_call& pending, std::uint64_t now_ms) {
  sequences_.erase(pending.sequence);
  pending.sequence = 0;
  pending.attempts = 0;
  pending.retry_ms = now_ms;
  waiting_writes_.push_front(id);
  schedule(id, pending);
}

void caller::on_session_reply(const reply_content& reply, std::uint64_t now_ms) {
  session_request_.started_ms = 0;
  session_request_.unsupported_forwards = 0;
  session_request_.backoff_ms = options_.backoff_ms_min;
  session_request_.retry_ms = 0;
  schedule(session_call, session_request_);
  const auto* kv = std::get_if<kv::reply>(&reply);
  const auto* opened = kv != nullptr ? std::get_if<kv::session_opened>(kv) : nullptr;
  if (opened == nullptr) {
    session_request_.retry_ms = now_ms + options_.backoff_ms_max;
    if (const auto* err = error_in(reply);
        err != nullptr && base::has_trait(err->code, base::never_executed))
      return fail_waiting_writes(*err);
    return schedule(session_call, session_request_);
  }
  session_ = opened->session;
  next_sequence_ = 1;
  QUORATE_CHECK(sequences_.empty(), "session", session_.value);
  start_writes(now_ms);
}

/// Fails the writes that are waiting for a session. None of them has taken effect.
void caller::fail_waiting_writes(const error& reason) {
  for (const auto id : std::exchange(waiting_writes_, {}))
    if (calls_.count(id) != 0)
      finish(id, reason);
  schedule(session_call, session_request_);
}

bool caller::is_retryable(errc code, const pending_call& pending) const {
  if (code == errc::outcome_unknown) // The session and the op id make a retry safe.
    return !mutated(mutant::client_gives_up_on_unknown);
  if (code == errc::feature_level_too_low) // Another node may forward it.
    return pending.attempts > 0
           || (!pending.forwarder.empty() && pending.unsupported_forwards < options_.nodes.size());
  // A refusal before proposal is usually permanent. Retry anyway if an earlier attempt may have
  // been applied, to learn its outcome.
  return base::has_trait(code, base::retryable)
         || (base::has_trait(code, base::never_executed) && pending.attempts > 0);
}

void caller::apply_leader_hint(const error& reason, const std::string& address) {
  if (!reason.leader_address.empty() && reason.leader_address != address)
    leader_ = reason.leader_address;
  else if (!base::has_trait(reason.code, base::from_leader) && leader_ == address)
    leader_.clear();
}

caller::pending_call& caller::find(call_id id) {
  return id == session_call ? session_request_ : calls_.at(id);
}

/// Stops tracking the call's current attempt, which has completed or is abandoned.
void caller::clear_attempt(call_id id, pending_call& pending) {
  attempts_.erase(pending.attempt);
  pending.attempt = 0;
  stalled_calls_.erase(id);
}

void caller::retry(call_id id, pending_call& pending, std::uint64_t now_ms) {
  clear_attempt(id, pending);
  // Jitter keeps callers that failed together from coming back together.
  pending.retry_ms = now_ms + pending.backoff_ms / 2 + rng_.below(pending.backoff_ms / 2 + 1);
  const auto longest_ms = std::max(options_.backoff_ms_max,
                                   (now_ms - pending.started_ms) / backoff_age_divisor);
  pending.backoff_ms = base::backoff{0, longest_ms}.next_delay_ms(pending.backoff_ms);
  schedule(id, pending);
}

/// Updates the call's timer. A write without a sequence number is started by `start_writes`, so
/// only its deadline applies. The session request is retried only while writes wait, and the leader
/// probe only while calls are stalled.
void caller::schedule(call_id id, pending_call& pending) {
  if (pending.due_ms != 0)
    due_.erase({pending.due_ms, id});
  const bool is_session_request = id == session_call;
  const bool is_probe = id == probe_call;
  const bool starts = is_session_request ? !waiting_writes_.empty()
                      : is_probe         ? !stalled_calls_.empty()
                                         : !is_write(pending.request) || pending.sequence != 0;
  pending.due_ms = is_session_request || is_probe ? 0 : pending.deadline_ms;
  const auto next_ms = pending.attempt != 0 ? pending.attempt_until_ms
                       : starts             ? pending.retry_ms
                                            : 0;
  if (next_ms != 0 && (pending.due_ms == 0 || next_ms < pending.due_ms))
    pending.due_ms = next_ms;
  if (pending.due_ms != 0)
    due_.emplace(pending.due_ms, id);
}

void caller::finish(call_id id, client_reply content) {
  if (auto found = calls_.find(id); found != calls_.end()) {
    if (found->second.sequence != 0)
      sequences_.erase(found->second.sequence);
    clear_attempt(id, found->second);
    due_.erase({found->second.due_ms, id});
    calls_.erase(found);
  }
  effects_.finished.push_back({id, std::move(content)});
}

// -- time and nodes -------------------------------------------------------------------------------

void caller::expire(call_id id, const pending_call& pending) {
  const bool sent = pending.attempts > 0 && !mutated(mutant::client_says_not_sent);
  const auto code = sent ? errc::outcome_unknown : errc::deadline_exceeded;
  auto reason = !pending.last_error.empty() ? pending.last_error : session_request_.last_error;
  if (stalled_calls_.count(id) != 0)
    reason = pending.target
             + (pending.forwarder.empty() ? "" : ", contacted through " + pending.forwarder + ',')
             + " hasn't responded yet.";
  if (reason.empty())
    return finish(id, make_error(code));
  // The last attempt's error says nothing about the outcome of earlier attempts.
  const auto summary =
    sent ? std::
        string{"An attempt got no response: it may have been proposed, and may still take effect."}
         : std::string{sentence(code)};
  finish(id, make_error(code, summary + " The last attempt: " + reason));
}

void caller::tick(std::uint64_t now_ms) {
  while (!due_.empty() && due_.begin()->first <= now_ms) {
    const auto id = due_.begin()->second;
    if (id == probe_call)
      probe_leader(now_ms);
    else
      on_timer(id, find(id), now_ms);
  }
  start_writes(now_ms);
}

/// Handles a call's timer: its deadline, an attempt's timeout, or the end of a backoff.
void caller::on_timer(call_id id, pending_call& pending, std::uint64_t now_ms) {
  if (id != session_call && now_ms >= pending.deadline_ms)
    return expire(id, pending);
  if (pending.attempt != 0) {
    if (options_.reliable_transport)
      return mark_stalled(id, pending, now_ms);
    if (leader_ == pending.target)
      leader_.clear(); // The leader may be dead, so try other nodes.
    return retry(id, pending, now_ms);
  }
  if (id != session_call)
    return start(id, pending, now_ms);
  pending.retry_ms = 0;
  schedule(id, pending);
  open_session(now_ms);
}

void caller::on_disconnect(const std::string& address, std::uint64_t now_ms) {
  if (leader_ == address)
    leader_.clear();
  routes_.drop_forwarder(address);
  for (auto& [id, x] : calls_)
    if (x.attempt != 0 && x.was_sent_to(address))
      retry(id, x, now_ms);
  if (session_request_.attempt != 0 && session_request_.was_sent_to(address))
    retry(session_call, session_request_, now_ms);
  if (probe_.attempt != 0 && probe_.target == address)
    probe_leader(now_ms);
}

void caller::nodes_changed(std::vector<std::string> addresses, std::string local_node) {
  options_.nodes = std::move(addresses);
  options_.local_node = std::move(local_node);
}

void caller::stop(errc reason) {
  while (!calls_.empty()) {
    const auto& [id, x] = *calls_.begin();
    finish(id, make_error(x.attempts > 0 ? errc::outcome_unknown : reason));
  }
  waiting_writes_.clear();
}

// -- effects --------------------------------------------------------------------------------------

caller_effects caller::take_effects() {
  caller_effects out;
  std::swap(out, effects_);
  return out;
}

std::optional<std::uint64_t> caller::next_due_ms() const {
  if (due_.empty())
    return std::nullopt;
  return due_.begin()->first;
}

} // namespace quorate::client_side
