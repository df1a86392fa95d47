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
constexpr std::uint64_t call_age_to_backoff_ratio = 16;
/// After `overloaded`, the backoff is at least the call's age divided by this number, because each
/// retry adds load.
constexpr std::uint64_t overload_age_to_backoff_ratio = 4;
/// How often a local node that refuses local reads is tried again. A worker always refuses them.
constexpr std::uint64_t local_node_retry_ms = 1'000;

} // namespace

caller::caller(caller_options from, base::random rng) : options_(std::move(from)), rng_(rng) {
  QUORATE_CHECK(options_.backoff_ms_min > 0 && options_.writes_in_flight_max > 0);
}

// -- calls ----------------------------------------------------------------------------------------

void caller::submit(call_id id, client_request request, std::uint64_t now_ms,
                    submit_options call_options) {
  QUORATE_CHECK(id != open_session_call_id && id != leader_probe_call_id && calls_.count(id) == 0,
                "call", id.value);
  if (auto fits = validate_client_request(request); !fits)
    return finish_call(id, fits.error());
  if (calls_.size() >= options_.pending_calls_max)
    return finish_call(id, make_error(errc::overloaded));
  if (call_options.timeout_ms == 0) // Don't send: a write would fail with an unknown outcome.
    return finish_call(id, make_error(errc::deadline_exceeded));
  auto& pending = calls_[id];
  pending.request = std::move(request);
  if (!is_trusted(call_options.requester))
    pending.requester = std::move(call_options.requester);
  pending.cancelled = std::move(call_options.cancelled);
  pending.started_ms = now_ms;
  pending.deadline_ms = now_ms + std::min(options_.deadline_ms, call_options.timeout_ms);
  pending.backoff_ms = options_.backoff_ms_min;
  if (is_write(pending.request)) {
    waiting_writes_.push_back(id);
    update_timer(id, pending);
    start_waiting_writes(now_ms);
  } else {
    start_attempt(id, pending, now_ms);
  }
}

/// Assigns sequence numbers to waiting writes and sends them in order, up to the in-flight limit.
void caller::start_waiting_writes(std::uint64_t now_ms) {
  if (waiting_writes_.empty())
    return;
  if (!session_) {
    if (writes_by_sequence_.empty()) // Wait until the old session has no writes in flight.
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
    writes_by_sequence_.emplace(found->second.sequence, id);
    start_attempt(id, found->second, now_ms);
  }
}

std::uint64_t caller::lowest_pending_sequence() const {
  return writes_by_sequence_.empty() ? next_sequence_ : writes_by_sequence_.begin()->first;
}

void caller::start_attempt(call_id id, pending_call& pending, std::uint64_t now_ms) {
  // The call was cancelled. Move its deadline to now, so that the next tick fails it.
  if (pending.cancelled != nullptr && *pending.cancelled) {
    pending.deadline_ms = pending.retry_at_ms = std::max<std::uint64_t>(now_ms, 1);
    return update_timer(id, pending);
  }
  auto address = choose_target_node(pending, now_ms);
  if (address.empty()) {
    pending.retry_at_ms = now_ms + options_.backoff_ms_max;
    return update_timer(id, pending);
  }
  outgoing_request out;
  out.attempt_id = pending.attempt_id = next_attempt_id_++;
  pending.attempt_deadline_ms = std::min(pending.deadline_ms, now_ms + options_.attempt_timeout_ms);
  pending.target = std::move(address);
  choose_route(out, pending, now_ms);
  out.deadline_ms = pending.deadline_ms;
  if (!is_trusted(pending.requester))
    out.requester = pending.requester;
  calls_by_attempt_.emplace(pending.attempt_id, id);
  update_timer(id, pending);
  if (id == open_session_call_id) {
    out.content = kv::request{kv::open_session_request{}};
  } else if (is_write(pending.request)) {
    ++pending.attempts_in_doubt;
    out.content = make_write_request(pending);
  } else if (const auto* change = std::get_if<membership::reconfigure_request>(&pending.request)) {
    ++pending.attempts_in_doubt;
    out.content = *change;
  } else if (const auto* transfer = std::get_if<ops::transfer_request>(&pending.request)) {
    ++pending.attempts_in_doubt;
    out.content = *transfer;
  } else {
    // Reads have no side effects, so they never count as attempts in doubt.
    out.content = to_wire_read_request(pending.request);
  }
  effects_.requests.push_back(std::move(out));
}

/// Encodes the write again for each attempt, because the acknowledged sequence number advances.
request_content caller::make_write_request(const pending_call& pending) const {
  return to_wire_write_request(
    pending.request,
    {session_,
     pending.sequence
       + (mutated(mutant::client_renumbers_retries) ? pending.attempts_in_doubt - 1 : 0),
     mutated(mutant::client_acknowledges_unanswered) ? pending.sequence
                                                     : lowest_pending_sequence()});
}

void caller::open_session(std::uint64_t now_ms) {
  if (session_request_.attempt_id != 0)
    return probe_if_stalled(now_ms);
  if (session_request_.retry_at_ms > now_ms)
    return update_timer(open_session_call_id, session_request_);
  if (session_request_.started_ms == 0)
    session_request_.started_ms = now_ms;
  session_request_.deadline_ms = now_ms + options_.deadline_ms;
  session_request_.backoff_ms = std::max(session_request_.backoff_ms, options_.backoff_ms_min);
  start_attempt(open_session_call_id, session_request_, now_ms);
}

// -- replies --------------------------------------------------------------------------------------

void caller::on_reply(std::uint64_t attempt, reply_content reply, std::uint64_t now_ms) {
  auto found = calls_by_attempt_.find(attempt);
  if (found == calls_by_attempt_.end())
    return; // A late reply to an abandoned attempt.
  const auto id = found->second;
  if (id == leader_probe_call_id)
    return on_leader_probe_reply(reply, now_ms);
  if (id == direct_probe_call_id)
    return on_direct_probe_reply(reply);
  auto& pending = find_pending_call(id);
  clear_attempt(id, pending);
  update_routes(pending, reply, now_ms);
  const auto* err = find_reply_error(reply);
  if (err == nullptr && !pending.allows_follower) {
    leader_address_ = pending.target;
    leader_before_probe_.clear();
  }
  // For a leadership transfer, `not_leader` doesn't prove that the request had no effect: the
  // transfer may have succeeded.
  const bool handed_over = std::holds_alternative<ops::transfer_request>(pending.request);
  if (err != nullptr && base::has_trait(err->code, base::never_executed) && !handed_over
      && pending.attempts_in_doubt > 0)
    --pending.attempts_in_doubt;
  if (err != nullptr && is_retryable(err->code, pending)) {
    if (!retry_needs_forwarder(pending))
      apply_leader_hint(*err, pending.target);
    if (err->code == errc::overloaded)
      pending.backoff_ms = std::max(
        {pending.backoff_ms, options_.backoff_ms_max,
         (now_ms - pending.started_ms) / overload_age_to_backoff_ratio});
    else if (pending.allows_follower && pending.target == options_.local_node)
      skip_local_node_until_ms_ = now_ms + local_node_retry_ms;
    pending.last_error = to_string(*err);
    // A node that refused immediately has proposed nothing; earlier attempts may have.
    return schedule_retry(id, pending, now_ms);
  }
  if (id == open_session_call_id)
    return on_session_reply(reply, now_ms);
  if (write_outcome_of(reply) == errc::session_expired)
    on_expired_session(id, pending, now_ms);
  // The transaction wrote nothing, so it is safe to run it again to get its read results.
  else if (is_evicted_read_only_reply(reply))
    requeue_write(id, pending, now_ms);
  else
    finish_call(id, to_client_reply(std::move(reply)));
  start_waiting_writes(now_ms);
}

/// Handles a write rejected because its session expired. After a single attempt the write certainly
/// had no effect, and continues in a new session. Otherwise an earlier attempt may have been
/// applied.
void caller::on_expired_session(call_id id, pending_call& pending, std::uint64_t now_ms) {
  session_ = kv::session_id{};
  if (pending.attempts_in_doubt > 1)
    return finish_call(id, make_error(errc::outcome_unknown));
  requeue_write(id, pending, now_ms);
}

/// Queues the write for a new sequence number. Requires that it has had no effect so far.
void caller::requeue_write(call_id id, pending_call& pending, std::uint64_t now_ms) {
  writes_by_sequence_.erase(pending.sequence);
  pending.sequence = 0;
  pending.attempts_in_doubt = 0;
  pending.retry_at_ms = now_ms;
  waiting_writes_.push_front(id);
  update_timer(id, pending);
}

void caller::on_session_reply(const reply_content& reply, std::uint64_t now_ms) {
  session_request_.started_ms = 0;
  session_request_.backoff_ms = options_.backoff_ms_min;
  session_request_.retry_at_ms = 0;
  update_timer(open_session_call_id, session_request_);
  const auto* kv = std::get_if<kv::reply>(&reply);
  const auto* opened = kv != nullptr ? std::get_if<kv::session_opened>(kv) : nullptr;
  if (opened == nullptr) {
    session_request_.retry_at_ms = now_ms + options_.backoff_ms_max;
    if (const auto* err = find_reply_error(reply);
        err != nullptr && base::has_trait(err->code, base::never_executed))
      return fail_waiting_writes(*err);
    return update_timer(open_session_call_id, session_request_);
  }
  session_ = opened->session;
  next_sequence_ = 1;
  QUORATE_CHECK(writes_by_sequence_.empty(), "session", session_.value);
  start_waiting_writes(now_ms);
}

/// Fails the writes that are waiting for a session. None of them has taken effect.
void caller::fail_waiting_writes(const error& reason) {
  for (const auto id : std::exchange(waiting_writes_, {}))
    if (calls_.count(id) != 0)
      finish_call(id, reason);
  update_timer(open_session_call_id, session_request_);
}

bool caller::is_retryable(errc code, const pending_call& pending) const {
  if (code == errc::outcome_unknown) // The session and the op id make a retry safe.
    return !mutated(mutant::client_gives_up_on_unknown);
  // An error that rejects a request before it is proposed is usually permanent. Retry anyway if an
  // earlier attempt may have been applied, to learn that attempt's outcome.
  return base::has_trait(code, base::retryable)
         || (base::has_trait(code, base::never_executed) && pending.attempts_in_doubt > 0);
}

void caller::apply_leader_hint(const error& reason, const std::string& address) {
  if (!reason.leader_address.empty() && reason.leader_address != address) {
    leader_address_ = reason.leader_address;
    leader_before_probe_.clear();
  } else if (!base::has_trait(reason.code, base::from_leader) && leader_address_ == address) {
    const bool is_down = reason.code == errc::node_halted || reason.code == errc::unreachable;
    leader_address_ = is_down ? leader_before_probe_ : std::string{};
    leader_before_probe_.clear();
  }
}

caller::pending_call& caller::find_pending_call(call_id id) {
  return id == open_session_call_id ? session_request_ : calls_.at(id);
}

/// Stops tracking the call's current attempt, which has completed or is abandoned.
void caller::clear_attempt(call_id id, pending_call& pending) {
  calls_by_attempt_.erase(pending.attempt_id);
  pending.attempt_id = 0;
  stalled_calls_.erase(id);
}

void caller::schedule_retry(call_id id, pending_call& pending, std::uint64_t now_ms) {
  clear_attempt(id, pending);
  // Add jitter, so that clients that failed together don't retry together.
  pending.retry_at_ms = now_ms + pending.backoff_ms / 2 + rng_.below(pending.backoff_ms / 2 + 1);
  const auto longest_ms = std::max(options_.backoff_ms_max,
                                   (now_ms - pending.started_ms) / call_age_to_backoff_ratio);
  pending.backoff_ms = base::backoff{0, longest_ms}.next_delay_ms(pending.backoff_ms);
  update_timer(id, pending);
}

/// Updates the call's timer. A write without a sequence number is started by
/// `start_waiting_writes`, so only its deadline applies. The session request is retried only while
/// writes wait, and the leader probe only while calls are stalled.
void caller::update_timer(call_id id, pending_call& pending) {
  if (pending.due_ms != 0)
    timers_.erase({pending.due_ms, id});
  const bool is_session_request = id == open_session_call_id;
  const bool is_probe = id == leader_probe_call_id;
  const bool starts = is_session_request ? !waiting_writes_.empty()
                      : is_probe         ? !stalled_calls_.empty()
                                         : !is_write(pending.request) || pending.sequence != 0;
  pending.due_ms = is_session_request || is_probe ? 0 : pending.deadline_ms;
  const auto next_ms = pending.attempt_id != 0 ? pending.attempt_deadline_ms
                       : starts                ? pending.retry_at_ms
                                               : 0;
  if (next_ms != 0 && (pending.due_ms == 0 || next_ms < pending.due_ms))
    pending.due_ms = next_ms;
  if (pending.due_ms != 0)
    timers_.emplace(pending.due_ms, id);
}

void caller::finish_call(call_id id, client_reply content) {
  if (auto found = calls_.find(id); found != calls_.end()) {
    if (found->second.sequence != 0)
      writes_by_sequence_.erase(found->second.sequence);
    clear_attempt(id, found->second);
    timers_.erase({found->second.due_ms, id});
    calls_.erase(found);
  }
  effects_.finished_calls.push_back({id, std::move(content)});
}

// -- time and nodes -------------------------------------------------------------------------------

void caller::expire_call(call_id id, const pending_call& pending) {
  const bool sent = pending.attempts_in_doubt > 0 && !mutated(mutant::client_says_not_sent);
  const auto code = sent ? errc::outcome_unknown : errc::deadline_exceeded;
  auto reason = !pending.last_error.empty() ? pending.last_error : session_request_.last_error;
  if (stalled_calls_.count(id) != 0)
    reason = pending.target
             + (pending.forwarder.empty() ? "" : ", contacted through " + pending.forwarder + ',')
             + " hasn't responded yet.";
  if (reason.empty())
    return finish_call(id, make_error(code));
  // The last attempt's error says nothing about the outcome of earlier attempts.
  const auto summary =
    sent ? std::
        string{"An attempt got no response: it may have been proposed, and may still take effect."}
         : std::string{message_of(code)};
  finish_call(id, make_error(code, summary + " The last attempt: " + reason));
}

void caller::tick(std::uint64_t now_ms) {
  while (!timers_.empty() && timers_.begin()->first <= now_ms) {
    const auto id = timers_.begin()->second;
    if (id == leader_probe_call_id)
      probe_leader(now_ms);
    else
      on_timer(id, find_pending_call(id), now_ms);
  }
  start_waiting_writes(now_ms);
}

/// Handles a call's timer: its deadline, an attempt's timeout, or the end of a backoff.
void caller::on_timer(call_id id, pending_call& pending, std::uint64_t now_ms) {
  if (id != open_session_call_id && now_ms >= pending.deadline_ms)
    return expire_call(id, pending);
  if (pending.attempt_id != 0) {
    if (options_.reliable_transport)
      return mark_stalled(id, pending, now_ms);
    if (leader_address_ == pending.target)
      leader_address_.clear(); // The leader may be dead, so try other nodes.
    return schedule_retry(id, pending, now_ms);
  }
  if (id != open_session_call_id)
    return start_attempt(id, pending, now_ms);
  pending.retry_at_ms = 0;
  update_timer(id, pending);
  open_session(now_ms);
}

void caller::on_disconnect(const std::string& address, std::uint64_t now_ms) {
  if (leader_address_ == address)
    leader_address_.clear();
  routes_.drop_forwarder(address);
  for (auto& [id, x] : calls_)
    if (x.attempt_id != 0 && x.was_sent_to(address))
      schedule_retry(id, x, now_ms);
  if (session_request_.attempt_id != 0 && session_request_.was_sent_to(address))
    schedule_retry(open_session_call_id, session_request_, now_ms);
  if (leader_probe_.attempt_id != 0 && leader_probe_.target == address)
    probe_leader(now_ms);
}

void caller::set_node_addresses(std::vector<std::string> addresses, std::string local_node) {
  options_.nodes = std::move(addresses);
  options_.local_node = std::move(local_node);
}

void caller::stop(errc reason) {
  while (!calls_.empty()) {
    const auto& [id, x] = *calls_.begin();
    finish_call(id, make_error(x.attempts_in_doubt > 0 ? errc::outcome_unknown : reason));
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
  if (timers_.empty())
    return std::nullopt;
  return timers_.begin()->first;
}

} // namespace quorate::client_side
