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

/// What has failed for long will go on for a while. So the pause before the next attempt may be
/// this part of the time since the first: clients that find no room come back ever more seldom, and
/// what is over is still noticed soon, measured by how long it took.
constexpr std::uint64_t backoff_age_divisor = 16;
/// Likewise, where a node has more to do than it can, and would be sent the whole again.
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
  if (terms.timeout_ms == 0) // Sent now, a write would only be one that nobody knows the outcome
                             // of.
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

/// Gives waiting writes their sequence numbers, in order, as long as the session can remember their
/// answers.
void caller::start_writes(std::uint64_t now_ms) {
  if (waiting_writes_.empty())
    return;
  if (!session_) {
    if (sequences_.empty()) // A new session begins when the old one has nothing under way.
      open_session(now_ms);
    return;
  }
  while (!waiting_writes_.empty()
         && next_sequence_ < lowest_pending_sequence() + options_.writes_in_flight_max) {
    const auto id = waiting_writes_.front();
    waiting_writes_.pop_front();
    auto found = calls_.find(id);
    if (found == calls_.end())
      continue; // Its deadline passed while it waited.
    found->second.sequence = next_sequence_++;
    sequences_.emplace(found->second.sequence, id);
    start(id, found->second, now_ms);
  }
}

std::uint64_t caller::lowest_pending_sequence() const {
  return sequences_.empty() ? next_sequence_ : sequences_.begin()->first;
}

void caller::start(call_id id, pending_call& pending, std::uint64_t now_ms) {
  if (pending.abandoned != nullptr && *pending.abandoned) { // The next tick ends it.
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
    out.content = read_request_of(pending.request); // Changes nothing, so it isn't counted.
  }
  effects_.requests.push_back(std::move(out));
}

/// Encoded anew for each attempt: what is acknowledged has moved on.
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

// -- answers --------------------------------------------------------------------------------------

void caller::received(std::uint64_t attempt, reply_content reply, std::uint64_t now_ms) {
  auto found = attempts_.find(attempt);
  if (found == attempts_.end())
    return; // Of an attempt that was given up.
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
  // `not_leader` also ends a handover that worked.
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
    // A node that refused at once has proposed nothing; earlier attempts may have.
    return retry(id, pending, now_ms);
  }
  if (id == session_call)
    return on_session_reply(reply, now_ms);
  if (outcome_in(reply) == errc::session_expired)
    on_expired_session(id, pending, now_ms);
  else if (is_evicted_read_only_reply(reply)) // So it can be done anew, for a whole answer.
    resubmit(id, pending, now_ms);
  else
    finish(id, to_client_reply(std::move(reply)));
  start_writes(now_ms);
}

/// The session is gone, and this write wasn't executed now. If it was asked once only, it never
/// was: it goes on in a new session. Otherwise the session may have ended after an earlier attempt.
void caller::on_expired_session(call_id id, pending_call& pending, std::uint64_t now_ms) {
  session_ = kv::session_id{};
  if (pending.attempts > 1)
    return finish(id, make_error(errc::outcome_unknown));
  resubmit(id, pending, now_ms);
}

/// As another write: for certain, nothing has come of it so far.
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

/// Writes that wait for a session. None of them was ever sent.
void caller::fail_waiting_writes(const error& reason) {
  for (const auto id : std::exchange(waiting_writes_, {}))
    if (calls_.count(id) != 0)
      finish(id, reason);
  schedule(session_call, session_request_);
}

bool caller::is_retryable(errc code, const pending_call& pending) const {
  if (code == errc::outcome_unknown) // The session and the op id make a repetition safe.
    return !mutated(mutant::client_gives_up_on_unknown);
  if (code == errc::feature_level_too_low) // Another node may forward it.
    return pending.attempts > 0
           || (!pending.forwarder.empty() && pending.unsupported_forwards < options_.nodes.size());
  // What did nothing lasts, as a rule. But an earlier attempt may have been carried out.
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

/// It was answered, or nobody waits for its answer any more.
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
  pending.backoff_ms = base::backoff{0, longest_ms}.next(pending.backoff_ms);
  schedule(id, pending);
}

/// Keeps the order in which calls are due. A write without a number waits for `start_writes`, not
/// for time; the session request is due only while writes wait for it, and the leader probe while a
/// node is in doubt.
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
  // What the last try says of itself isn't true of those before it.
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

/// What is due: the deadline, an attempt that got no answer, or the next one.
void caller::on_timer(call_id id, pending_call& pending, std::uint64_t now_ms) {
  if (id != session_call && now_ms >= pending.deadline_ms)
    return expire(id, pending);
  if (pending.attempt != 0) {
    if (options_.reliable_transport)
      return mark_stalled(id, pending, now_ms);
    if (leader_ == pending.target)
      leader_.clear(); // Perhaps it is dead: ask around.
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
