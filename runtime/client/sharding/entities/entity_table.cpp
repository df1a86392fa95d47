#include "runtime/client/sharding/entities/entity_table.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>

namespace quorate::sharding {

namespace {

/// Maximum number of actors spawned for one call. Without a limit, an actor that fails to start
/// would be respawned until the call's deadline.
constexpr std::uint32_t failed_activations_max = 3;
/// How long an actor slot stays reserved for a requeued call. The timeout frees the slot if the
/// call expires in the queue.
constexpr std::uint64_t slot_reservation_timeout_ms = 1'000;
/// Interval of the periodic step that frees the records of finished calls. It is needed because a
/// finished call doesn't trigger a step by itself.
constexpr std::uint64_t finished_call_cleanup_ms = 1'000;
/// Bounds the work of one eviction step when most entities are busy, and sets when the search
/// continues.
constexpr std::size_t eviction_skips_max = 256;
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
  passivate_idle(now_ms);
  while (!timers_.empty() && timers_.begin()->first <= now_ms)
    on_phase_timeout(entities_.at(timers_.begin()->second), now_ms);
  while (is_shutting_down_ && count_in_phase(phase::stuck) > 0)
    remove(*entities_in_phase(phase::stuck).front());
  make_room_for_waiting_entities(now_ms);
  next_periodic_step_ms_ = count_in_phase(phase::waiting_for_slot) > 0 ? now_ms + eviction_retry_ms
                           : calls_.empty()                            ? never
                                            : now_ms + finished_call_cleanup_ms;
  if (count_in_phase(phase::active) > 0)
    next_periodic_step_ms_ = std::min(
      next_periodic_step_ms_, entities_in_phase(phase::active).front()->last_use_or_passivation_ms
                                + options_.idle_timeout_ms);
  counts_.active = entities_.size() - count_in_phase(phase::waiting_for_slot)
                   - count_in_phase(phase::slot_reserved);
  return std::exchange(effects_, {});
}

std::uint64_t entity_table::due_ms() const {
  return timers_.empty() ? next_periodic_step_ms_
                         : std::min(next_periodic_step_ms_, timers_.begin()->first);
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

void entity_table::route_call(calls::started_call call, std::uint64_t now_ms) {
  auto& target = find_or_add_entity(call, now_ms);
  const auto id = call.id;
  if (target.state == phase::slot_reserved) {
    ++counts_.activated_total;
    effects_.commands.emplace_back(
      target.id, entity_commands::spawn{target.key, target.shard, call.content.fencing_token});
  }
  if (target.state == phase::slot_reserved || target.state == phase::active) {
    QUORATE_CHECK(target.buffered_calls.empty());
    mark_recently_used(target, now_ms);
    ++target.delivered_call_count;
    target.latest_call_deadline_ms = std::max(
      target.calls_awaiting_reply.empty() ? 0 : target.latest_call_deadline_ms, call.deadline_ms);
    target.calls_awaiting_reply.push_back(id);
    effects_.commands.emplace_back(target.id, entity_commands::deliver{id, call.content.input});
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
  if (tracked.receiver->state == phase::active
      && !std::exchange(tracked.is_mailbox_probe_sent, true))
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
    stop(target);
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

// -- passivation ----------------------------------------------------------------------------------

void entity_table::request_passivation(activation_id id, std::uint64_t now_ms) {
  if (const auto found = entities_.find(id);
      found != entities_.end() && found->second.state == phase::active)
    passivate(found->second, stop_reason::requested, now_ms);
}

/// Starts to passivate an entity. Before stopping its actor, waits for outstanding replies, unless
/// their calls have expired or the shard is lost.
void entity_table::passivate(entity& target, stop_reason reason, std::uint64_t now_ms) {
  ++counts_.passivated_total;
  target.reason = reason;
  target.last_use_or_passivation_ms = now_ms;
  const auto until_ms = std::min(
    target.latest_call_deadline_ms,
    now_ms + std::min(options_.drain_timeout_ms, options_.passivation_timeout_ms / 3));
  if (target.calls_awaiting_reply.empty() || reason == stop_reason::shard_lost
      || until_ms <= now_ms)
    return stop(target);
  set_phase(target, phase::draining, until_ms);
}

/// Sends the exit message, and schedules a kill at 90 % of the passivation timeout. The remaining
/// time is needed to kill the actor and release the shard.
void entity_table::stop(entity& target) {
  effects_.commands.emplace_back(target.id, entity_commands::stop{target.reason});
  const auto kill_ms = target.last_use_or_passivation_ms + options_.passivation_timeout_ms
                       - options_.passivation_timeout_ms / 10;
  set_phase(target, phase::stopping, mutated(mutant::entity_never_killed) ? never : kill_ms);
}

void entity_table::on_phase_timeout(entity& target, std::uint64_t now_ms) {
  const auto hand_off = draining_shards_.find(target.shard);
  switch (target.state) {
  case phase::waiting_for_slot:
    fail_buffered_calls(
      target,
      make_error(
        errc::overloaded,
        "The key's owner has reached entities_options::actors_max, and its entities are busy."));
    return remove(target);
  case phase::draining:
    return stop(target);
  case phase::stopping:
    ++counts_.killed_total;
    if (hand_off != draining_shards_.end())
      hand_off->second.is_graceful = false;
    effects_.commands.emplace_back(target.id, entity_commands::kill{});
    return set_phase(target, phase::killed, now_ms + options_.passivation_timeout_ms / 20);
  case phase::killed:
    return hand_off != draining_shards_.end() ? remove(target) : set_phase(target, phase::stuck);
  default:
    QUORATE_CHECK(target.state == phase::slot_reserved);
    return remove(target);
  }
}

void entity_table::on_terminated(activation_id id,
                                 const std::vector<calls::started_call_id>& unhandled) {
  const auto found = entities_.find(id);
  if (found == entities_.end())
    return;
  auto& target = found->second;
  for (const auto call : unhandled)
    if (!mutated(mutant::entity_mailbox_lost) && erase_call(target.calls_awaiting_reply, call)) {
      --target.delivered_call_count;
      target.buffered_calls.push_back(call);
    }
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

void entity_table::passivate_idle(std::uint64_t now_ms) {
  auto& active = entities_in_phase(phase::active);
  while (!active.empty()
         && now_ms >= active.front()->last_use_or_passivation_ms + options_.idle_timeout_ms) {
    if (active.front()->calls_awaiting_reply.empty())
      passivate(*active.front(), stop_reason::idle, now_ms);
    else
      mark_recently_used(*active.front(), now_ms);
  }
}

/// Gives free slots to waiting keys, and passivates the least recently used entities for the rest.
void entity_table::make_room_for_waiting_entities(std::uint64_t now_ms) {
  while (count_in_phase(phase::waiting_for_slot) > 0 && has_free_slot()) {
    auto& next = *entities_in_phase(phase::waiting_for_slot).front();
    requeue_buffered_calls(next); // Requeueing rechecks the deadline and shard ownership.
    set_phase(next, phase::slot_reserved, now_ms + slot_reservation_timeout_ms);
  }
  auto skips = std::min(count_in_phase(phase::active), eviction_skips_max);
  while (skips > 0 && count_in_phase(phase::active) > 0
         && count_in_phase(phase::waiting_for_slot) > count_in_phase(phase::stopping)) {
    auto& oldest = *entities_in_phase(phase::active).front();
    if (oldest.calls_awaiting_reply.empty() || now_ms >= oldest.latest_call_deadline_ms) {
      passivate(oldest, stop_reason::capacity, now_ms);
    } else {
      mark_recently_used(oldest, now_ms);
      --skips;
    }
  }
}

// -- hand-off -------------------------------------------------------------------------------------

void entity_table::drain(std::uint32_t shard, stop_reason reason, std::uint64_t now_ms) {
  bool is_graceful = true;
  for (auto next = entities_by_key_.lower_bound({shard, {}});
       next != entities_by_key_.end() && next->first.first == shard;) {
    auto& target = *(next++)->second;
    requeue_buffered_calls(target);
    is_graceful = is_graceful && target.state != phase::killed && target.state != phase::stuck;
    if (target.state == phase::active)
      passivate(target, reason, now_ms);
    else if (target.state < phase::active || target.state == phase::stuck)
      remove(target);
  }
  draining_shards_.try_emplace(shard, calls::drained_shard{shard, is_graceful});
  complete_drain_if_empty(shard);
}

void entity_table::complete_drain_if_empty(std::uint32_t shard) {
  const auto hand_off = draining_shards_.find(shard);
  if (hand_off == draining_shards_.end())
    return;
  if (const auto left = entities_by_key_.lower_bound({shard, {}});
      left != entities_by_key_.end() && left->first.first == shard)
    return;
  effects_.output.drained_shards.push_back(hand_off->second);
  draining_shards_.erase(hand_off);
}

} // namespace quorate::sharding
