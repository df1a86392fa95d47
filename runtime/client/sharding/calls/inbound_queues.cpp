// The part of `inbound_calls` that admits, queues and starts calls.
#include "runtime/base/mutants.hpp"
#include "runtime/client/sharding/calls/inbound_calls.hpp"

#include <algorithm>

namespace quorate::calls {

namespace {

/// Interval for removing expired calls from the queues. It can be coarse, because a call's deadline
/// is also checked when the call starts.
constexpr std::uint64_t expiry_sweep_interval_ms = 1'000;

std::size_t bytes_of(const request& content) {
  return content.key.size() + content.input.size() + content.metadata.size();
}

} // namespace

// -- admission ------------------------------------------------------------------------------------

bool inbound_calls::owns_target_shard(const request& content, std::uint64_t now_ms) const {
  const auto shard = owned_shards_.find(content.shard_number);
  return shard != owned_shards_.end() && shard->second.token == content.fencing_token
         && shard->second.is_active
         && (now_ms < lease_valid_until_ms_ || mutated(mutant::call_begins_at_a_former_holder));
}

/// Checks that the caller maps the key to the same shard as this process does. Otherwise the key
/// could have two owners, both with a valid fencing token.
error inbound_calls::check_layout(const request& content) const {
  const auto& layout = options_.layout;
  if ((content.shard_count == 0 || content.shard_count == layout.count)
      && layout.shard_of(content.key) == content.shard_number)
    return {};
  return make_error(errc::invalid_argument,
                    "The caller maps keys to other shards than the owner, which has "
                      + std::to_string(layout.count) + " shards for '" + options_.shard_set_name
                      + "'. All processes need the same count and hash.");
}

/// Tells the caller that this process doesn't own the shard. The caller resends the call, usually
/// to the next owner.
void inbound_calls::refuse_as_not_owner(const queued_call& queued) {
  const auto& content = queued.call.content;
  auto& round = last_refused_retry_round_[{queued.call.caller, content.shard_number}];
  round = std::max(round, content.retry_round);
  auto reason = make_error(errc::unreachable, "The called process doesn't currently own shard "
                                                + std::to_string(content.shard_number) + " of '"
                                                + options_.shard_set_name + "'.");
  effects_.refusals.push_back({queued.call.caller, {queued.id, std::move(reason)}});
}

/// Completes a call with an error. Unlike after a refusal, the caller doesn't retry, and its other
/// calls to the shard aren't delayed.
void inbound_calls::fail_queued_call(const queued_call& queued, error reason) {
  effects_.replies.push_back({queued.call.caller, {queued.id, {std::move(reason)}}});
}

void inbound_calls::on_request(caller_id caller, wire::call_id id, request content,
                               std::uint64_t now_ms) {
  const auto deadline_ms = now_ms + std::min(content.timeout_ms, never - now_ms);
  queued_call queued{id, {{}, caller, std::move(content), deadline_ms}};
  const auto& call = queued.call.content;
  if (!owns_target_shard(call, now_ms))
    return refuse_as_not_owner(queued);
  if (auto mismatch = check_layout(call); mismatch.code != errc::none)
    return fail_queued_call(queued, std::move(mismatch));
  const auto round = last_refused_retry_round_.find({caller, call.shard_number});
  if (round != last_refused_retry_round_.end() && call.retry_round <= round->second
      && !mutated(mutant::refused_call_overtaken))
    return refuse_as_not_owner(queued);
  const auto found = queues_.try_emplace({call.shard_number, call.key}).first;
  auto& queue = found->second;
  while (!queue.calls.empty() && now_ms >= queue.calls.front().call.deadline_ms)
    expire_queued_call(pop_queued_call(queue));
  const auto ticket = queue.calls.size() < options_.mailbox_max
                        ? budget_.acquire(call.key, bytes_of(call))
                        : std::nullopt;
  if (ticket) {
    if (options_.has_entities && queue.blocking_call && queue.calls.empty())
      entity_input_.calls_blocking_others.push_back(queue.blocking_call);
    queued.budget_reservation = *ticket;
    queue.calls.push_back(std::move(queued));
    next_expiry_sweep_ms_ = std::min(next_expiry_sweep_ms_, now_ms + expiry_sweep_interval_ms);
  } else {
    ++rejected_total_;
    fail_queued_call(queued,
                     make_error(errc::overloaded, "Too many calls are queued at the key's owner."));
  }
  mark_queue_ready_or_erase(found);
}

void inbound_calls::requeue(started_call call, std::uint64_t now_ms) {
  const auto running = running_calls_.find(call.id);
  if (running == running_calls_.end())
    return;
  queued_call queued{running->second.id, std::move(call)};
  const bool is_answered = running->second.has_replied;
  remove_running_call(running);
  if (is_answered)
    return;
  const auto& content = queued.call.content;
  if (owned_shards_.count(content.shard_number) == 0)
    return refuse_as_not_owner(queued);
  const auto queue = queues_.try_emplace({content.shard_number, content.key}).first;
  auto& calls = queue->second.calls;
  queued.budget_reservation = budget_.acquire_unconditionally(bytes_of(content));
  calls.insert(mutated(mutant::entity_mailbox_reordered) ? calls.end() : calls.begin(),
               std::move(queued));
  next_expiry_sweep_ms_ = std::min(next_expiry_sweep_ms_, now_ms + expiry_sweep_interval_ms);
  mark_queue_ready_or_erase(queue);
}

// -- starting -------------------------------------------------------------------------------------

/// Makes the queue ready if its first call can start, and erases the queue if nothing refers to it.
void inbound_calls::mark_queue_ready_or_erase(key_queue_map::iterator queue) {
  if (queue->second.blocking_call || queue->second.is_ready)
    return;
  if (queue->second.calls.empty()) {
    queues_.erase(queue);
    return;
  }
  queue->second.is_ready = true;
  ready_queues_.push_back(queue);
}

inbound_calls::queued_call inbound_calls::pop_queued_call(key_queue& queue) {
  auto out = std::move(queue.calls.front());
  queue.calls.pop_front();
  budget_.release(out.call.content.key, out.budget_reservation);
  return out;
}

std::optional<started_call> inbound_calls::next_call(std::uint64_t now_ms) {
  while (!ready_queues_.empty()) {
    const auto found = ready_queues_.front();
    auto& queue = found->second;
    if (queue.calls.empty()) {
      ready_queues_.pop_front();
      queues_.erase(found);
      continue;
    }
    auto next = pop_queued_call(queue);
    auto& call = next.call;
    if (now_ms >= call.deadline_ms && !mutated(mutant::expired_call_handled)) {
      expire_queued_call(next);
    } else if (!owns_target_shard(call.content, now_ms)) {
      refuse_as_not_owner(next);
    } else {
      ready_queues_.pop_front();
      queue.is_ready = false;
      queue.blocking_call = call.id = started_call_id{++last_started_call_id_};
      running_calls_.emplace_hint(running_calls_.end(), call.id,
                                  running_call{call.caller, next.id, call.content.shard_number,
                                               call.content.key, now_ms, found,
                                               !options_.has_entities, false});
      if (options_.has_entities && !queue.calls.empty())
        entity_input_.calls_blocking_others.push_back(call.id);
      return std::move(call);
    }
  }
  return std::nullopt;
}

// -- removal --------------------------------------------------------------------------------------

void inbound_calls::expire_queued_call(const queued_call& queued) {
  ++expired_total_;
  fail_queued_call(queued,
                   make_error(errc::deadline_exceeded, "The call expired in its key's queue."));
}

template <class Predicate>
void inbound_calls::remove_queued_calls_if(Predicate should_remove) {
  for (auto& [key, queue] : queues_)
    queue.calls.remove_if([&](const queued_call& queued) {
      const bool removes = should_remove(queued);
      if (removes)
        budget_.release(queued.call.content.key, queued.budget_reservation);
      return removes;
    });
  for (const auto queue : std::exchange(ready_queues_, {})) {
    queue->second.is_ready = false;
    mark_queue_ready_or_erase(queue);
  }
}

void inbound_calls::remove_expired_calls(std::uint64_t now_ms) {
  remove_queued_calls_if([&](const queued_call& queued) {
    const bool has_expired = now_ms >= queued.call.deadline_ms;
    if (has_expired)
      expire_queued_call(queued);
    return has_expired;
  });
  next_expiry_sweep_ms_ = budget_.call_count() > 0 ? now_ms + expiry_sweep_interval_ms : never;
}

void inbound_calls::stop_accepting_calls(std::uint32_t number) {
  owned_shards_.erase(number);
  for (auto next = queues_.lower_bound({number, {}});
       next != queues_.end() && next->first.first == number; ++next)
    while (!next->second.calls.empty())
      refuse_as_not_owner(pop_queued_call(next->second));
}

void inbound_calls::on_disconnect(caller_id caller) {
  remove_queued_calls_if(
    [caller](const queued_call& queued) { return queued.call.caller == caller; });
  for (auto& [id, running] : running_calls_)
    running.has_replied = running.has_replied || running.caller == caller;
  last_refused_retry_round_.erase(
    last_refused_retry_round_.lower_bound({caller, 0}),
    last_refused_retry_round_.lower_bound({caller_id{caller.value + 1}, 0}));
}

} // namespace quorate::calls
