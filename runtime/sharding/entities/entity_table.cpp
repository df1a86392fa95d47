#include "runtime/sharding/entities/entity_table.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>

namespace quorate::sharding {

namespace {

/// Maximum number of actors spawned for one call. Without a limit, an actor that fails to start
/// would be respawned until the call's deadline.
constexpr std::uint32_t failed_activations_max = 3;
/// Interval of the periodic step that frees the records of finished calls. It is needed because a
/// finished call doesn't trigger a step by itself.
constexpr std::uint64_t finished_call_cleanup_ms = 1'000;
/// The interval of the search for an entity to evict while all entities are busy.
constexpr std::uint64_t eviction_retry_ms = 20;

bool erase_call(std::vector<calls::started_call_id>& ids, calls::started_call_id id) {
  const auto found = std::find(ids.begin(), ids.end(), id);
  if (found == ids.end())
    return false;
  ids.erase(found);
  return true;
}

} // namespace

entity_table::effects entity_table::step(calls::entity_input input, std::uint64_t now_ms) {
  for (const auto id : input.finished_calls)
    on_call_finished(id);
  effects_.commands.reserve(effects_.commands.size() + input.started_calls.size());
  for (auto& call : input.started_calls)
    route_call(std::move(call), now_ms);
  for (const auto id : input.calls_blocking_others)
    request_mailbox_probe(id);
  for (const auto& [shard, reason] : input.shards_to_drain)
    drain(shard, reason, now_ms);
  while (is_shutting_down_ && count_in_phase(phase::active) > 0)
    passivate(*entities_in_phase(phase::active).front(), stop_reason::shutdown, now_ms);
  // Remove terminated entities only after routing the input, so that a newer call for the same key
  // is requeued behind their unhandled calls.
  while (count_in_phase(phase::terminated) > 0)
    remove_terminated(*entities_in_phase(phase::terminated).front());
  stop_queued_entities(now_ms);
  passivate_idle(now_ms);
  while (!timers_.empty() && timers_.begin()->first <= now_ms)
    on_phase_timeout(entities_.at(timers_.begin()->second), now_ms);
  while (is_shutting_down_ && count_in_phase(phase::stuck) > 0)
    remove(*entities_in_phase(phase::stuck).front());
  make_room_for_waiting_entities(now_ms);
  next_periodic_step_ms_ = count_in_phase(phase::waiting_for_slot) > 0 ? now_ms + eviction_retry_ms
                           : calls_.empty()                            ? never
                                            : now_ms + finished_call_cleanup_ms;
  report_failed_exits(now_ms);
  if (is_stop_window_full())
    next_periodic_step_ms_ = std::min(next_periodic_step_ms_, straggler_check_ms());
  else if (queued_count() > 0) // A kill has just opened the stop window.
    next_periodic_step_ms_ = now_ms;
  else if (count_in_phase(phase::active) > 0)
    next_periodic_step_ms_ = std::min(
      next_periodic_step_ms_, entities_in_phase(phase::active).front()->last_use_or_passivation_ms
                                + options_.idle_timeout_ms);
  counts_.active = entities_.size() - count_in_phase(phase::waiting_for_slot)
                   - count_in_phase(phase::slot_reserved);
  check_invariants();
  return std::exchange(effects_, {});
}

std::uint64_t entity_table::due_ms() const {
  return std::min({next_periodic_step_ms_, timers_.empty() ? never : timers_.begin()->first,
                   unreported_failures_ ? next_failure_report_ms_ : never});
}

// -- bookkeeping ----------------------------------------------------------------------------------

bool entity_table::has_free_slot() const noexcept {
  return entities_.size() - count_in_phase(phase::waiting_for_slot) < options_.actors_max
         || mutated(mutant::entity_limit_ignored);
}

void entity_table::set_phase(entity& target, phase next, std::uint64_t timer_ms) {
  entities_in_phase(next).splice(entities_in_phase(next).end(), entities_in_phase(target.state),
                                 target.phase_list_position);
  target.state = next;
  if (target.phase_deadline_ms != never)
    timers_.erase({target.phase_deadline_ms, target.id});
  target.phase_deadline_ms = timer_ms;
  if (timer_ms != never)
    timers_.emplace(timer_ms, target.id);
}

void entity_table::mark_recently_used(entity& target, std::uint64_t now_ms) {
  target.last_use_or_passivation_ms = now_ms;
  set_phase(target, phase::active);
}

void entity_table::remove(entity& target) {
  requeue_buffered_calls(target);
  for (const auto id : target.calls_awaiting_reply) {
    calls_.erase(id);
    effects_.output.calls_to_unblock.push_back(id);
  }
  if (target.state >= phase::active)
    effects_.commands.emplace_back(target.id, entity_commands::release{});
  const auto id = target.id;
  const auto shard = target.shard;
  timers_.erase({target.phase_deadline_ms, id});
  entities_in_phase(target.state).erase(target.phase_list_position);
  entities_by_key_.erase({shard, target.key});
  entities_.erase(id);
  complete_drain_if_empty(shard);
}

// -- calls ----------------------------------------------------------------------------------------

/// Returns the entity for the call's key, adding it if needed. A new entity waits for an actor slot
/// for only half of the call's remaining time, so that the caller gets `overloaded` instead of a
/// timeout.
entity_table::entity& entity_table::find_or_add_entity(const calls::started_call& call,
                                                       std::uint64_t now_ms) {
  const auto& content = call.content;
  if (const auto found = entities_by_key_.find({content.shard_number, content.key});
      found != entities_by_key_.end())
    return *found->second;
  const bool has_slot = has_free_slot() && count_in_phase(phase::waiting_for_slot) == 0;
  const activation_id id{++last_activation_id_};
  auto& added = entities_
                  .emplace_hint(entities_.end(), id, entity{id, content.key, content.shard_number})
                  ->second;
  added.phase_list_position = entities_in_phase(phase::waiting_for_slot)
                                .insert(entities_in_phase(phase::waiting_for_slot).end(), &added);
  entities_by_key_[{added.shard, added.key}] = &added;
  if (has_slot)
    set_phase(added, phase::slot_reserved);
  else
    set_phase(added, phase::waiting_for_slot,
              now_ms + (std::max(call.deadline_ms, now_ms) - now_ms) / 2);
  return added;
}

/// A hand-off doesn't wait for an actor slot, and starts no actor in addition to an abandoned
/// actor.
bool entity_table::may_start_in_drain(const calls::request& content) const {
  const auto hand_off = draining_shards_.find(content.shard_number);
  return (hand_off == draining_shards_.end() || hand_off->second.is_graceful)
         && (entities_by_key_.count({content.shard_number, content.key}) != 0
             || (has_free_slot() && count_in_phase(phase::waiting_for_slot) == 0));
}

/// In a hand-off, an entity that hasn't been told to exit still receives the nested calls that the
/// shard accepts, because other entities' replies may depend on them.
bool entity_table::accepts_calls(const entity& target) const {
  return target.state == phase::active
         || (target.state >= phase::draining && target.state < phase::stopping
             && target.buffered_calls.empty() && draining_shards_.count(target.shard) != 0);
}

/// Passivates an entity that was activated for a nested call. Its kill is due with those of the
/// shard's other entities, so that the hand-off keeps its deadline.
void entity_table::passivate_within_drain(entity& target, calls::drain_start drain,
                                          std::uint64_t now_ms) {
  passivate(target, drain.reason, now_ms);
  target.last_use_or_passivation_ms = drain.at_ms;
  if (target.state == phase::stopping)
    set_phase(target, phase::stopping, target.phase_deadline_ms - (now_ms - drain.at_ms));
}

void entity_table::route_call(calls::started_call call, std::uint64_t now_ms) {
  if (call.drain && !may_start_in_drain(call.content)) {
    effects_.output.shards_to_close.push_back(call.content.shard_number);
    return effects_.output.calls_to_requeue.push_back(std::move(call));
  }
  auto& target = find_or_add_entity(call, now_ms);
  const auto id = call.id;
  if (target.state == phase::slot_reserved) {
    ++counts_.activated_total;
    effects_.commands.emplace_back(
      target.id, entity_commands::spawn{target.key, target.shard, call.content.fencing_token});
  }
  if (target.state == phase::slot_reserved || accepts_calls(target)) {
    QUORATE_CHECK(target.buffered_calls.empty());
    if (target.state <= phase::active)
      mark_recently_used(target, now_ms);
    ++target.delivered_call_count;
    target.latest_call_deadline_ms = std::max(
      target.calls_awaiting_reply.empty() ? 0 : target.latest_call_deadline_ms, call.deadline_ms);
    target.calls_awaiting_reply.push_back(id);
    effects_.commands.emplace_back(
      target.id, entity_commands::deliver{id, call.content.input, call.content.depth});
    if (call.drain && target.state == phase::active)
      passivate_within_drain(target, *call.drain, now_ms);
    else if (target.state > phase::draining) // The entity leaves the stop queue until it replies.
      await_replies_or_stop(target, now_ms);
  } else {
    target.buffered_calls.push_back(id);
    if (target.state == phase::stopping && mutated(mutant::entity_restarts_before_termination))
      set_phase(target, phase::terminated);
  }
  calls_.emplace_hint(calls_.end(), id, tracked_call{std::move(call), &target});
}

/// Asks the host to report when the actor has taken this call from its mailbox. The key's next call
/// can then start even if the handler defers its reply, as in a long poll.
void entity_table::request_mailbox_probe(calls::started_call_id id) {
  const auto found = calls_.find(id);
  if (found == calls_.end())
    return;
  auto& tracked = found->second;
  if (accepts_calls(*tracked.receiver) && !std::exchange(tracked.is_mailbox_probe_sent, true))
    effects_.commands.emplace_back(tracked.receiver->id, entity_commands::probe_mailbox{id});
}

void entity_table::on_call_finished(calls::started_call_id id) {
  const auto tracked = calls_.extract(id);
  if (!tracked)
    return;
  auto& target = *tracked.mapped().receiver;
  if (!erase_call(target.calls_awaiting_reply, id))
    erase_call(target.buffered_calls, id);
  if (target.state == phase::draining && target.calls_awaiting_reply.empty())
    stop_or_enqueue(target);
}

void entity_table::requeue_buffered_calls(entity& target) {
  std::sort(target.buffered_calls.begin(), target.buffered_calls.end());
  for (const auto id : std::exchange(target.buffered_calls, {}))
    effects_.output.calls_to_requeue.push_back(std::move(calls_.extract(id).mapped().call));
}

void entity_table::fail_buffered_calls(entity& target, const error& reason) {
  for (const auto id : std::exchange(target.buffered_calls, {})) {
    calls_.erase(id);
    effects_.output.failed_calls.emplace_back(id, reason);
  }
}

// -- termination ----------------------------------------------------------------------------------

void entity_table::on_terminated(activation_id id,
                                 const std::vector<calls::started_call_id>& unhandled,
                                 bool has_crashed) {
  const auto found = entities_.find(id);
  if (found == entities_.end())
    return;
  auto& target = found->second;
  for (const auto call : unhandled)
    if (!mutated(mutant::entity_mailbox_lost) && erase_call(target.calls_awaiting_reply, call)) {
      --target.delivered_call_count;
      target.buffered_calls.push_back(call);
    }
  if (target.state == phase::stopping || target.state == phase::straggling)
    on_exit_handler_returned(target, has_crashed);
  set_phase(target, phase::terminated);
}

void entity_table::remove_terminated(entity& target) {
  std::uint32_t failures = 0;
  if (target.delivered_call_count == 0)
    for (const auto id : target.buffered_calls)
      failures = std::max(failures, ++calls_.at(id).call.failed_activations);
  if (failures >= failed_activations_max)
    fail_buffered_calls(
      target, make_error(errc::unreachable,
                         "The entity's actor keeps terminating before it handles a message."));
  remove(target);
}

} // namespace quorate::sharding
