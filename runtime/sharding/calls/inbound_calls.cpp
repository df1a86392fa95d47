#include "runtime/sharding/calls/inbound_calls.hpp"

#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <set>

namespace quorate::calls {

namespace {

/// Maximum number of calls passed to the entity host per batch. Small batches keep the host
/// responsive, and deliver each call soon after its deadline was checked.
constexpr std::size_t entity_batch_max = 256;
/// After a draining shard's last entity has stopped, the time to wait for replies to requests that
/// its entities delegated to other actors.
constexpr std::uint64_t delegated_reply_timeout_ms = 1'000;

} // namespace

// -- shards ---------------------------------------------------------------------------------------

void inbound_calls::prepare_shard(std::uint32_t number, revision token) {
  if (!is_closed_)
    owned_shards_[number] = {token, false};
}

void inbound_calls::activate_shard(std::uint32_t number, revision token) {
  const auto shard = owned_shards_.find(number);
  if (shard != owned_shards_.end() && shard->second.token == token)
    shard->second.is_active = true;
}

void inbound_calls::drain(std::uint32_t number, stop_reason reason, std::uint64_t now_ms) {
  if (reason == stop_reason::shard_lost)
    on_shard_lost(number);
  else
    refuse_queued_calls(number);
  auto& shard = draining_shards_[number] = {
    {reason, now_ms},      {},  now_ms, now_ms + options_.drain_timeout_ms(),
    options_.has_entities, true};
  for (const auto& [id, running] : running_calls_)
    if (running.shard == number)
      shard.running_call_depths.insert(running.depth);
  next_abandon_check_ms_ = std::min(next_abandon_check_ms_, shard.abandon_calls_at_ms);
  if (options_.has_entities)
    entity_input_.shards_to_drain.emplace_back(number, reason);
  complete_drain_if_idle(number);
}

void inbound_calls::complete_drain_if_idle(std::uint32_t number) {
  const auto& shard = draining_shards_.at(number);
  if (!shard.running_call_depths.empty()
      || (shard.awaits_entities && !mutated(mutant::entity_outlives_its_shard)))
    return;
  stop_accepting_calls(number);
  effects_.drained_shards.push_back({number, shard.is_graceful});
  draining_shards_.erase(number);
}

void inbound_calls::on_shard_lost(std::uint32_t number) {
  stop_accepting_calls(number);
  for (auto& [id, running] : running_calls_)
    if (running.shard == number)
      fail_for_lost_shard(running);
}

void inbound_calls::set_lease_valid_until(std::uint64_t ms) {
  lease_valid_until_ms_ = ms;
  if (ms != 0)
    return;
  owned_shards_.clear();
  for (auto& [id, running] : running_calls_)
    fail_for_lost_shard(running);
}

void inbound_calls::close() {
  is_closed_ = true;
  while (!owned_shards_.empty())
    stop_accepting_calls(owned_shards_.begin()->first);
}

// -- running calls --------------------------------------------------------------------------------

void inbound_calls::send_reply(running_call& running, reply content) {
  if (!std::exchange(running.has_replied, true))
    effects_.replies.push_back({running.caller, {running.id, std::move(content)}});
}

void inbound_calls::fail_for_lost_shard(running_call& running) {
  if (!running.has_replied && !mutated(mutant::lost_holder_answers))
    send_reply(running,
               {make_error(errc::outcome_unknown,
                           "The process that handled the call has since lost the shard.")});
}

void inbound_calls::unblock_key_queue(running_call& running) {
  if (std::exchange(running.blocks_queue, false)) {
    running.queue->second.blocking_call = {};
    mark_queue_ready_or_erase(running.queue);
  }
}

void inbound_calls::remove_running_call(running_call_map::iterator running) {
  unblock_key_queue(running->second);
  remove_from_unanswered(running->second);
  if (options_.has_entities)
    entity_input_.finished_calls.push_back(running->first);
  const auto shard = draining_shards_.find(running->second.shard);
  const auto depth = running->second.depth;
  waiting_count_ -= running->second.is_waiting ? 1 : 0;
  running_calls_.erase(running);
  if (shard == draining_shards_.end())
    return;
  auto& depths = shard->second.running_call_depths;
  depths.erase(depths.find(depth));
  complete_drain_if_idle(shard->first);
}

void inbound_calls::unblock_key(started_call_id id) {
  if (const auto running = running_calls_.find(id); running != running_calls_.end())
    unblock_key_queue(running->second);
}

void inbound_calls::declare_waiting(started_call_id id) {
  if (const auto running = running_calls_.find(id); running != running_calls_.end()) {
    waiting_count_ += std::exchange(running->second.is_waiting, true) ? 0 : 1;
    remove_from_unanswered(running->second);
    if (running->second.has_replied) // The caller has left before the handler knew the call.
      effects_.cancelled_calls.push_back({id, running->second.key});
  }
}

void inbound_calls::on_nested_call_started(std::uint32_t shard, started_call_id handler) {
  ++outstanding_calls_by_shard_[shard];
  if (handler)
    threads_.on_nested_call_started(handler);
}

void inbound_calls::on_nested_call_completed(std::uint32_t shard, started_call_id handler) {
  if (--outstanding_calls_by_shard_[shard] == 0)
    outstanding_calls_by_shard_.erase(shard);
  threads_.on_nested_call_completed(handler);
}

void inbound_calls::complete_call(started_call_id id, reply content, std::uint64_t now_ms,
                                  std::uint64_t handler_started_ms) {
  const auto running = running_calls_.find(id);
  if (running == running_calls_.end())
    return;
  if (now_ms >= lease_valid_until_ms_)
    fail_for_lost_shard(running->second);
  record_reply(running->second, content, handler_started_ms, now_ms);
  send_reply(running->second, std::move(content));
  if (const auto shard = draining_shards_.find(running->second.shard);
      shard != draining_shards_.end())
    shard->second.last_progress_ms = now_ms;
  remove_running_call(running);
}

void inbound_calls::on_handler_returned(started_call_id id) {
  threads_.on_handler_returned(id);
  if (const auto running = running_calls_.find(id); running != running_calls_.end()) {
    running->second.is_in_handler = false;
    abandon_if_overdue(running);
  }
}

/// Fails a call that has no reply by its draining shard's deadline. Skips a call whose handler is
/// still executing, because `on_end` could free state that the handler uses.
void inbound_calls::abandon_if_overdue(running_call_map::iterator running) {
  const auto shard = draining_shards_.find(running->second.shard);
  if (shard == draining_shards_.end() || shard->second.abandon_calls_at_ms != never
      || running->second.is_in_handler || mutated(mutant::silent_call_blocks_hand_off))
    return;
  send_reply(running->second,
             {make_error(errc::outcome_unknown, "The shard moved before the handler replied.")});
  remove_running_call(running);
}

std::vector<std::string> inbound_calls::keys_of_stuck_calls(std::uint64_t now_ms) const {
  std::set<std::string> out;
  for (const auto& [id, running] : running_calls_)
    if (!running.is_waiting && now_ms >= running.started_ms + options_.callback_timeout_ms)
      out.insert(running.key);
  return {out.begin(), out.end()};
}

// -- entities -------------------------------------------------------------------------------------

bool inbound_calls::has_entity_input(bool awaits_replies) const noexcept {
  return has_ready_calls() || !entity_input_.calls_blocking_others.empty()
         || !entity_input_.shards_to_drain.empty()
         || (awaits_replies && !entity_input_.finished_calls.empty());
}

entity_input inbound_calls::take_entity_input(std::uint64_t now_ms) {
  auto& started = entity_input_.started_calls;
  started.reserve(std::min(ready_queues_.size(), entity_batch_max));
  while (has_ready_calls() && started.size() < entity_batch_max)
    if (auto call = next_call(now_ms))
      started.push_back(std::move(*call));
  return std::exchange(entity_input_, {});
}

void inbound_calls::apply_entity_output(entity_output output, std::uint64_t now_ms) {
  for (auto& [id, reason] : output.failed_calls) {
    rejected_total_ += reason.code == errc::overloaded ? 1 : 0;
    complete_call(id, {std::move(reason)}, now_ms);
  }
  for (const auto number : output.shards_to_close)
    stop_accepting_calls(number);
  for (auto call = output.calls_to_requeue.rbegin(); call != output.calls_to_requeue.rend(); ++call)
    requeue(std::move(*call), now_ms);
  for (const auto id : output.calls_to_unblock)
    unblock_key(id);
  for (const auto& drained : output.drained_shards) {
    const auto found = draining_shards_.find(drained.number);
    if (found == draining_shards_.end())
      continue;
    stop_accepting_calls(drained.number);
    auto& shard = found->second;
    shard.awaits_entities = false;
    shard.is_graceful = drained.is_graceful;
    shard.abandon_calls_at_ms = std::min(shard.abandon_calls_at_ms,
                                         now_ms + delegated_reply_timeout_ms);
    next_abandon_check_ms_ = std::min(next_abandon_check_ms_, shard.abandon_calls_at_ms);
    complete_drain_if_idle(drained.number);
  }
}

void inbound_calls::detach_entities() {
  close();
  options_.has_entities = false;
  entity_input_ = {};
  for (auto next = draining_shards_.begin(); next != draining_shards_.end();) {
    const auto shard = next++;
    shard->second.awaits_entities = false;
    complete_drain_if_idle(shard->first);
  }
}

// -- time -----------------------------------------------------------------------------------------

void inbound_calls::tick(std::uint64_t now_ms) {
  if (now_ms >= next_expiry_sweep_ms_)
    remove_expired_calls(now_ms);
  if (now_ms < next_abandon_check_ms_)
    return;
  next_abandon_check_ms_ = never;
  for (auto& [number, shard] : draining_shards_) {
    if (now_ms >= shard.abandon_calls_at_ms) {
      shard.abandon_calls_at_ms = never;
      stop_accepting_calls(number);
    }
    next_abandon_check_ms_ = std::min(next_abandon_check_ms_, shard.abandon_calls_at_ms);
  }
  for (auto next = running_calls_.begin(); next != running_calls_.end();)
    abandon_if_overdue(next++);
}

std::uint64_t inbound_calls::due_ms() const {
  return std::min(next_expiry_sweep_ms_, next_abandon_check_ms_);
}

} // namespace quorate::calls
