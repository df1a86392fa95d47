#include "runtime/client/sharding/entities/entity_table.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>

namespace quorate::sharding {

namespace {

/// An actor that fails to start would otherwise be spawned in a loop until the call's deadline.
constexpr std::uint32_t failed_activations_max = 3;
/// A reserved slot is freed if its call has expired instead of coming back.
constexpr std::uint64_t reservation_ms = 1'000;
/// Finished calls don't wake the table, so their memory is collected at this interval.
constexpr std::uint64_t collect_interval_ms = 1'000;
/// Bounds the work of one eviction step when most entities are busy, and sets when the search
/// continues.
constexpr std::size_t eviction_skips_max = 256;
constexpr std::uint64_t eviction_retry_ms = 20;

bool erase_call(std::vector<calls::run_id>& ids, calls::run_id id) {
  const auto found = std::find(ids.begin(), ids.end(), id);
  if (found == ids.end())
    return false;
  ids.erase(found);
  return true;
}

} // namespace

entity_table::effects entity_table::step(calls::entity_input input, std::uint64_t now_ms) {
  for (const auto id : input.finished)
    finish(id);
  effects_.commands.reserve(effects_.commands.size() + input.started.size());
  for (auto& call : input.started)
    route(std::move(call), now_ms);
  for (const auto id : input.contended)
    probe(id);
  for (const auto& [shard, reason] : input.draining)
    drain(shard, reason, now_ms);
  while (is_shutting_down_ && count(phase::active) > 0)
    passivate(*entities_in(phase::active).front(), stop_reason::shutdown, now_ms);
  // After the input, which may have a later call for the same key.
  while (count(phase::terminated) > 0)
    remove_terminated(*entities_in(phase::terminated).front());
  passivate_idle(now_ms);
  while (!timers_.empty() && timers_.begin()->first <= now_ms)
    time_out(entities_.at(timers_.begin()->second), now_ms);
  while (is_shutting_down_ && count(phase::stuck) > 0)
    remove(*entities_in(phase::stuck).front());
  free_slots_for_waiting(now_ms);
  poll_ms_ = count(phase::waiting) > 0 ? now_ms + eviction_retry_ms
             : calls_.empty()          ? never
                                       : now_ms + collect_interval_ms;
  if (count(phase::active) > 0)
    poll_ms_ = std::min(poll_ms_,
                        entities_in(phase::active).front()->since_ms + options_.idle_timeout_ms);
  counts_.active = entities_.size() - count(phase::waiting) - count(phase::reserved);
  return std::exchange(effects_, {});
}

std::uint64_t entity_table::due_ms() const {
  return timers_.empty() ? poll_ms_ : std::min(poll_ms_, timers_.begin()->first);
}

// -- bookkeeping ----------------------------------------------------------------------------------

bool entity_table::has_free_slot() const noexcept {
  return entities_.size() - count(phase::waiting) < options_.actors_max
         || mutated(mutant::entity_limit_ignored);
}

void entity_table::set_phase(entity& target, phase next, std::uint64_t timer_ms) {
  entities_in(next).splice(entities_in(next).end(), entities_in(target.state), target.position);
  target.state = next;
  if (target.timer_ms != never)
    timers_.erase({target.timer_ms, target.id});
  target.timer_ms = timer_ms;
  if (timer_ms != never)
    timers_.emplace(timer_ms, target.id);
}

void entity_table::touch(entity& target, std::uint64_t now_ms) {
  target.since_ms = now_ms;
  set_phase(target, phase::active);
}

void entity_table::remove(entity& target) {
  requeue_buffered(target);
  for (const auto id : target.open_calls) {
    calls_.erase(id);
    effects_.output.detached.push_back(id);
  }
  if (target.state >= phase::active)
    effects_.commands.emplace_back(target.id, entity_commands::release{});
  const auto id = target.id;
  const auto shard = target.shard;
  timers_.erase({target.timer_ms, id});
  entities_in(target.state).erase(target.position);
  by_key_.erase({shard, target.key});
  entities_.erase(id);
  complete_drain(shard);
}

// -- calls ----------------------------------------------------------------------------------------

/// A new key waits for a slot for only half of its call's remaining time, so that the caller gets
/// `overloaded` instead of a timeout.
entity_table::entity& entity_table::find_or_add(const calls::started_call& call,
                                                std::uint64_t now_ms) {
  const auto& content = call.content;
  if (const auto found = by_key_.find({content.number, content.key}); found != by_key_.end())
    return *found->second;
  const bool has_slot = has_free_slot() && count(phase::waiting) == 0;
  const activation_id id{++last_id_};
  auto& added = entities_
                  .emplace_hint(entities_.end(), id, entity{id, content.key, content.number})
                  ->second;
  added.position = entities_in(phase::waiting).insert(entities_in(phase::waiting).end(), &added);
  by_key_[{added.shard, added.key}] = &added;
  if (has_slot)
    set_phase(added, phase::reserved);
  else
    set_phase(added, phase::waiting, now_ms + (std::max(call.deadline_ms, now_ms) - now_ms) / 2);
  return added;
}

void entity_table::route(calls::started_call call, std::uint64_t now_ms) {
  auto& target = find_or_add(call, now_ms);
  const auto id = call.id;
  if (target.state == phase::reserved) {
    ++counts_.activated_total;
    effects_.commands.emplace_back(
      target.id, entity_commands::spawn{target.key, target.shard, call.content.token});
  }
  if (target.state == phase::reserved || target.state == phase::active) {
    QUORATE_CHECK(target.buffered.empty());
    touch(target, now_ms);
    ++target.delivered;
    target.awaited_until_ms = std::max(target.open_calls.empty() ? 0 : target.awaited_until_ms,
                                       call.deadline_ms);
    target.open_calls.push_back(id);
    effects_.commands.emplace_back(target.id, entity_commands::deliver{id, call.content.input});
  } else {
    target.buffered.push_back(id);
    if (target.state == phase::stopping && mutated(mutant::entity_restarts_before_termination))
      set_phase(target, phase::terminated);
  }
  calls_.emplace_hint(calls_.end(), id, tracked_call{std::move(call), &target});
}

/// A handler may defer its reply, as in a long poll. The key's next call must not wait for that.
void entity_table::probe(calls::run_id id) {
  const auto found = calls_.find(id);
  if (found == calls_.end())
    return;
  auto& tracked = found->second;
  if (tracked.receiver->state == phase::active && !std::exchange(tracked.is_probed, true))
    effects_.commands.emplace_back(tracked.receiver->id, entity_commands::probe{id});
}

void entity_table::finish(calls::run_id id) {
  const auto tracked = calls_.extract(id);
  if (!tracked)
    return;
  auto& target = *tracked.mapped().receiver;
  if (!erase_call(target.open_calls, id))
    erase_call(target.buffered, id);
  if (target.state == phase::draining && target.open_calls.empty())
    stop(target);
}

void entity_table::requeue_buffered(entity& target) {
  std::sort(target.buffered.begin(), target.buffered.end());
  for (const auto id : std::exchange(target.buffered, {}))
    effects_.output.requeued.push_back(std::move(calls_.extract(id).mapped().call));
}

void entity_table::fail_buffered(entity& target, const error& reason) {
  for (const auto id : std::exchange(target.buffered, {})) {
    calls_.erase(id);
    effects_.output.failed.emplace_back(id, reason);
  }
}

// -- passivation ----------------------------------------------------------------------------------

void entity_table::request_passivation(activation_id id, std::uint64_t now_ms) {
  if (const auto found = entities_.find(id);
      found != entities_.end() && found->second.state == phase::active)
    passivate(found->second, stop_reason::requested, now_ms);
}

/// Waits for outstanding replies only while they can still reach a caller.
void entity_table::passivate(entity& target, stop_reason reason, std::uint64_t now_ms) {
  ++counts_.passivated_total;
  target.reason = reason;
  target.since_ms = now_ms;
  const auto until_ms = std::min(
    target.awaited_until_ms,
    now_ms + std::min(options_.drain_timeout_ms, options_.passivation_timeout_ms / 3));
  if (target.open_calls.empty() || reason == stop_reason::shard_lost || until_ms <= now_ms)
    return stop(target);
  set_phase(target, phase::draining, until_ms);
}

/// The last tenth of the timeout is left for killing the actor and releasing the shard.
void entity_table::stop(entity& target) {
  effects_.commands.emplace_back(target.id, entity_commands::stop{target.reason});
  const auto kill_ms = target.since_ms + options_.passivation_timeout_ms
                       - options_.passivation_timeout_ms / 10;
  set_phase(target, phase::stopping, mutated(mutant::entity_never_killed) ? never : kill_ms);
}

void entity_table::time_out(entity& target, std::uint64_t now_ms) {
  const auto hand_off = draining_.find(target.shard);
  switch (target.state) {
  case phase::waiting:
    fail_buffered(
      target,
      make_error(
        errc::overloaded,
        "The key's owner has reached entities_options::actors_max, and its entities are busy."));
    return remove(target);
  case phase::draining:
    return stop(target);
  case phase::stopping:
    ++counts_.killed_total;
    if (hand_off != draining_.end())
      hand_off->second.is_graceful = false;
    effects_.commands.emplace_back(target.id, entity_commands::kill{});
    return set_phase(target, phase::killed, now_ms + options_.passivation_timeout_ms / 20);
  case phase::killed:
    return hand_off != draining_.end() ? remove(target) : set_phase(target, phase::stuck);
  default:
    QUORATE_CHECK(target.state == phase::reserved);
    return remove(target);
  }
}

void entity_table::terminated(activation_id id, const std::vector<calls::run_id>& unhandled) {
  const auto found = entities_.find(id);
  if (found == entities_.end())
    return;
  auto& target = found->second;
  for (const auto call : unhandled)
    if (!mutated(mutant::entity_mailbox_lost) && erase_call(target.open_calls, call)) {
      --target.delivered;
      target.buffered.push_back(call);
    }
  set_phase(target, phase::terminated);
}

void entity_table::remove_terminated(entity& target) {
  std::uint32_t failures = 0;
  if (target.delivered == 0)
    for (const auto id : target.buffered)
      failures = std::max(failures, ++calls_.at(id).call.failed_activations);
  if (failures >= failed_activations_max)
    fail_buffered(target,
                  make_error(errc::unreachable,
                             "The entity's actor keeps terminating before it handles a message."));
  remove(target);
}

void entity_table::passivate_idle(std::uint64_t now_ms) {
  auto& active = entities_in(phase::active);
  while (!active.empty() && now_ms >= active.front()->since_ms + options_.idle_timeout_ms) {
    if (active.front()->open_calls.empty())
      passivate(*active.front(), stop_reason::idle, now_ms);
    else
      touch(*active.front(), now_ms);
  }
}

/// Gives free slots to waiting keys, and passivates the least recently used entities for the rest.
void entity_table::free_slots_for_waiting(std::uint64_t now_ms) {
  while (count(phase::waiting) > 0 && has_free_slot()) {
    auto& next = *entities_in(phase::waiting).front();
    requeue_buffered(next); // The call's deadline and the shard's owner are checked again.
    set_phase(next, phase::reserved, now_ms + reservation_ms);
  }
  auto skips = std::min(count(phase::active), eviction_skips_max);
  while (skips > 0 && count(phase::active) > 0 && count(phase::waiting) > count(phase::stopping)) {
    auto& oldest = *entities_in(phase::active).front();
    if (oldest.open_calls.empty() || now_ms >= oldest.awaited_until_ms) {
      passivate(oldest, stop_reason::capacity, now_ms);
    } else {
      touch(oldest, now_ms);
      --skips;
    }
  }
}

// -- hand-off -------------------------------------------------------------------------------------

void entity_table::drain(std::uint32_t shard, stop_reason reason, std::uint64_t now_ms) {
  bool is_graceful = true;
  for (auto next = by_key_.lower_bound({shard, {}});
       next != by_key_.end() && next->first.first == shard;) {
    auto& target = *(next++)->second;
    requeue_buffered(target);
    is_graceful = is_graceful && target.state != phase::killed && target.state != phase::stuck;
    if (target.state == phase::active)
      passivate(target, reason, now_ms);
    else if (target.state < phase::active || target.state == phase::stuck)
      remove(target);
  }
  draining_.try_emplace(shard, calls::drained_shard{shard, is_graceful});
  complete_drain(shard);
}

void entity_table::complete_drain(std::uint32_t shard) {
  const auto hand_off = draining_.find(shard);
  if (hand_off == draining_.end())
    return;
  if (const auto left = by_key_.lower_bound({shard, {}});
      left != by_key_.end() && left->first.first == shard)
    return;
  effects_.output.drained.push_back(hand_off->second);
  draining_.erase(hand_off);
}

} // namespace quorate::sharding
