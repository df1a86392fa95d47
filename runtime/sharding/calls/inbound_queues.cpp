// The part of `inbound_calls` that admits, queues and starts calls.
#include "runtime/base/mutants.hpp"
#include "runtime/sharding/calls/inbound_calls.hpp"

#include <algorithm>

namespace quorate::calls {

namespace {

/// The intervals for removing expired calls from the queues. They can be coarse, because a call is
/// also checked when it starts.
constexpr std::uint64_t expiry_sweep_interval_ms_min = 100;
constexpr std::uint64_t expiry_sweep_interval_ms_max = 1'000;
/// A drain counts as stalled if no call has finished for the callback timeout divided by this.
constexpr std::uint64_t drain_stall_divisor = 10;

std::size_t bytes_of(const request& content) {
  return content.key.size() + content.input.size() + content.metadata.size()
         + content.traceparent.size() + content.caller_info.size();
}

} // namespace

// -- admission ------------------------------------------------------------------------------------

bool inbound_calls::owns_target_shard(const request& content, std::uint64_t now_ms) const {
  const auto shard = owned_shards_.find(content.shard_number);
  return shard != owned_shards_.end() && shard->second.token == content.fencing_token
         && shard->second.is_active
         && (now_ms < lease_valid_until_ms_ || mutated(mutant::call_begins_at_a_former_holder));
}

/// A stalled drain that waits for an outgoing call accepts nested calls of any depth. That call may
/// be queued behind another key's handler, which in turn calls this shard from a shallower depth.
bool inbound_calls::is_blocked_by_drain(const request& content, std::uint64_t now_ms) const {
  const auto found = draining_shards_.find(content.shard_number);
  if (found == draining_shards_.end())
    return false;
  if (content.depth == 0 || mutated(mutant::drain_refuses_nested_calls))
    return true;
  const auto& shard = found->second;
  const bool is_deeper = !shard.running_call_depths.empty()
                         && content.depth > *shard.running_call_depths.begin();
  const bool is_stalled = outstanding_calls_by_shard_.count(content.shard_number) != 0
                          && now_ms >= shard.last_progress_ms
                                         + options_.callback_timeout_ms / drain_stall_divisor;
  return !is_deeper && !is_stalled;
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
  content.depth = std::min(content.depth, depth_max);
  queued_call queued{id, {{}, caller, std::move(content), deadline_ms}};
  const auto& call = queued.call.content;
  if (!owns_target_shard(call, now_ms) || is_blocked_by_drain(call, now_ms)) {
    if (now_ms >= lease_valid_until_ms_)
      on_lease_overdue(call.shard_number);
    return refuse_as_not_owner(queued);
  }
  if (auto mismatch = check_layout(call); mismatch.code != errc::none)
    return fail_queued_call(queued, std::move(mismatch));
  const auto round = last_refused_retry_round_.find({caller, call.shard_number});
  if (round != last_refused_retry_round_.end() && call.retry_round <= round->second
      && !mutated(mutant::refused_call_overtaken))
    return refuse_as_not_owner(queued);
  admit(std::move(queued), now_ms);
}

inbound_calls::key_queue_map::iterator inbound_calls::open_queue(const request& content,
                                                                 std::uint64_t now_ms) {
  if (queues_.empty())
    thread_forecast_.on_busy(now_ms);
  const auto [queue, is_new] = queues_.try_emplace({content.shard_number, content.key});
  if (is_new)
    queue->second.forecast.on_busy(now_ms);
  return queue;
}

void inbound_calls::admit(queued_call queued, std::uint64_t now_ms) {
  const auto& call = queued.call.content;
  const auto found = open_queue(call, now_ms);
  auto& queue = found->second;
  queued.call.arrived_ms = now_ms;
  queued.call.has_found_key_idle = queue.unanswered_count() == 0;
  while (!queue.calls.empty() && now_ms >= start_by_ms(queue, queue.calls.front().call, now_ms))
    expire_queued_call(queue, pop_queued_call(queue), now_ms);
  auto refusal = check_deadline(queue, queued.call, now_ms);
  const auto ticket = refusal.code == errc::none && queue.calls.size() < options_.mailbox_max
                        ? budget_.acquire(call.key, bytes_of(call))
                        : std::nullopt;
  if (ticket) {
    if (options_.has_entities && queue.blocking_call && queue.calls.empty())
      entity_input_.calls_blocking_others.push_back(queue.blocking_call);
    queued.budget_reservation = *ticket;
    on_call_queued(queue, queued, now_ms);
    queue.calls.push_back(std::move(queued));
  } else {
    ++rejected_total_;
    if (refusal.code == errc::none)
      refusal = make_error(errc::overloaded, "Too many calls are queued at the key's owner.");
    fail_queued_call(queued, std::move(refusal));
  }
  mark_queue_ready_or_erase(found);
}

/// A draining shard keeps the call. A refusal could reach the caller after the shard has accepted a
/// later nested call for the same key.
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
  const auto queue = open_queue(content, now_ms);
  auto& calls = queue->second.calls;
  queued.budget_reservation = budget_.acquire_unconditionally(bytes_of(content));
  on_call_queued(queue->second, queued, now_ms);
  calls.insert(mutated(mutant::entity_mailbox_reordered) ? calls.end() : calls.begin(),
               std::move(queued));
  mark_queue_ready_or_erase(queue);
}

void inbound_calls::on_call_queued(key_queue& queue, const queued_call& queued,
                                   std::uint64_t now_ms) {
  const auto depth = queued.call.content.depth;
  queue.nested_call_count += depth > 0 ? 1 : 0;
  queue.depth = std::max(queue.depth, depth);
  schedule_expiry_sweep(start_by_ms(queue, queued.call, now_ms), now_ms);
}

// -- starting -------------------------------------------------------------------------------------

/// Must follow every change of a queue. Makes the queue ready if its first call can start, and
/// erases the queue if nothing refers to it.
void inbound_calls::mark_queue_ready_or_erase(key_queue_map::iterator entry) {
  auto& queue = entry->second;
  const bool is_ready = !queue.blocking_call && !queue.calls.empty();
  if (queue.ready_position && (!is_ready || (*queue.ready_position)->first != queue.depth))
    ready_queues_.erase(*std::exchange(queue.ready_position, std::nullopt));
  if (is_ready && !queue.ready_position)
    queue.ready_position = ready_queues_.emplace(queue.depth, entry);
  if (!queue.blocking_call && queue.unanswered_count() == 0)
    queues_.erase(entry);
}

std::optional<started_call> inbound_calls::next_call(std::uint64_t now_ms) {
  while (has_ready_calls()) {
    const auto [depth, queue] = *ready_queues_.begin();
    auto next = pop_queued_call(queue->second);
    auto& content = next.call.content;
    next.call.start_by_ms = start_by_ms(queue->second, next.call, now_ms);
    const bool has_expired = now_ms >= next.call.start_by_ms;
    if (!has_expired && owns_target_shard(content, now_ms)) {
      content.depth = depth;
      return start_call(queue, std::move(next), now_ms);
    }
    if (has_expired)
      expire_queued_call(queue->second, next, now_ms);
    mark_queue_ready_or_erase(queue);
    if (!has_expired) {
      refuse_as_not_owner(next);
      on_lease_overdue(content.shard_number);
    }
  }
  return std::nullopt;
}

started_call inbound_calls::start_call(key_queue_map::iterator queue, queued_call queued,
                                       std::uint64_t now_ms) {
  auto& call = queued.call;
  const auto& content = call.content;
  queue->second.blocking_call = call.id = started_call_id{++last_started_call_id_};
  mark_queue_ready_or_erase(queue);
  auto& started = queue->second.started_calls;
  running_calls_.emplace_hint(running_calls_.end(), call.id,
                              running_call{call.caller, queued.id, content.shard_number,
                                           content.depth, content.key, now_ms, call.arrived_ms,
                                           queue, started.insert(started.end(), call.id),
                                           call.has_found_key_idle, !options_.has_entities});
  if (const auto shard = draining_shards_.find(content.shard_number);
      shard != draining_shards_.end()) {
    shard->second.running_call_depths.insert(content.depth);
    call.drain = shard->second.start;
  }
  if (!options_.has_entities)
    threads_.on_handler_started();
  else if (!queue->second.calls.empty())
    entity_input_.calls_blocking_others.push_back(call.id);
  return std::move(call);
}

// -- removal --------------------------------------------------------------------------------------

void inbound_calls::on_call_dequeued(key_queue& queue, const queued_call& queued) {
  budget_.release(queued.call.content.key, queued.budget_reservation);
  if (queued.call.content.depth > 0 && --queue.nested_call_count == 0)
    queue.depth = 0;
}

inbound_calls::queued_call inbound_calls::pop_queued_call(key_queue& queue) {
  auto out = std::move(queue.calls.front());
  queue.calls.pop_front();
  on_call_dequeued(queue, out);
  return out;
}

/// May erase the queue.
template <class Predicate>
void inbound_calls::remove_queued_calls_if(key_queue_map::iterator queue, Predicate should_remove) {
  queue->second.calls.remove_if([&](const queued_call& queued) {
    const bool removes = should_remove(queued);
    if (removes)
      on_call_dequeued(queue->second, queued);
    return removes;
  });
  mark_queue_ready_or_erase(queue);
}

/// Fails the nested calls that wait for a thread while every thread may be waiting for them.
void inbound_calls::reject_starved_calls() {
  while (threads_.is_exhausted() && !ready_queues_.empty() && ready_queues_.begin()->first > 0)
    remove_queued_calls_if(ready_queues_.begin()->second, [this](const queued_call& queued) {
      if (queued.call.content.depth == 0)
        return false;
      ++rejected_total_;
      ++starved_total_;
      fail_queued_call(
        queued,
        make_error(
          errc::overloaded,
          "All handler threads of '" + options_.shard_set_name
            + "' at the key's owner are waiting for nested calls. Retry after a backoff, or raise shards_options::handler_threads_max."));
      return true;
    });
}

void inbound_calls::schedule_expiry_sweep(std::uint64_t expiry_ms, std::uint64_t now_ms) {
  next_expiry_sweep_ms_ = std::min(next_expiry_sweep_ms_,
                                   std::clamp(expiry_ms, now_ms + expiry_sweep_interval_ms_min,
                                              now_ms + expiry_sweep_interval_ms_max));
}

void inbound_calls::remove_expired_calls(std::uint64_t now_ms) {
  next_expiry_sweep_ms_ = never;
  for (auto next = queues_.begin(); next != queues_.end();) {
    auto& queue = next->second;
    remove_queued_calls_if(next++, [&](const queued_call& queued) {
      const auto expiry_ms = start_by_ms(queue, queued.call, now_ms);
      if (now_ms >= expiry_ms)
        expire_queued_call(queue, queued, now_ms);
      else
        schedule_expiry_sweep(expiry_ms, now_ms);
      return now_ms >= expiry_ms;
    });
  }
}

void inbound_calls::refuse_queued_calls(std::uint32_t number) {
  for (auto next = queues_.lower_bound({number, {}});
       next != queues_.end() && next->first.first == number;)
    remove_queued_calls_if(next++, [this](const queued_call& queued) {
      refuse_as_not_owner(queued);
      return true;
    });
}

void inbound_calls::stop_accepting_calls(std::uint32_t number) {
  owned_shards_.erase(number);
  refuse_queued_calls(number);
}

/// The lease may still be renewed. No call stays queued until then, because its later refusal
/// wouldn't cover the caller's next retry round. In a drain such calls exist already.
void inbound_calls::on_lease_overdue(std::uint32_t number) {
  if (draining_shards_.count(number) != 0)
    stop_accepting_calls(number);
  else
    refuse_queued_calls(number);
}

void inbound_calls::on_disconnect(caller_id caller) {
  for (auto next = queues_.begin(); next != queues_.end();)
    remove_queued_calls_if(
      next++, [caller](const queued_call& queued) { return queued.call.caller == caller; });
  for (auto& [id, running] : running_calls_)
    if (running.caller == caller && !std::exchange(running.has_replied, true))
      effects_.cancelled_calls.push_back({id, running.key});
  last_refused_retry_round_.erase(
    last_refused_retry_round_.lower_bound({caller, 0}),
    last_refused_retry_round_.lower_bound({caller_id{caller.value + 1}, 0}));
}

} // namespace quorate::calls
