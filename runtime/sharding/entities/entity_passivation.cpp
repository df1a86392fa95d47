// The part of `entity_table` that decides which entities stop, and when.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/sharding/entities/entity_table.hpp"

#include <algorithm>

namespace quorate::sharding {

namespace {

/// How long an actor slot stays reserved for a requeued call. The timeout frees the slot if the
/// call expires in the queue.
constexpr std::uint64_t slot_reservation_timeout_ms = 1'000;
/// Bounds the work of one eviction step when most entities are busy.
constexpr std::size_t eviction_skips_max = 256;
/// How long the stop window may stand still before its slow entities become stragglers.
constexpr std::uint64_t straggler_timeout_ms = 1'000;
/// Limits the extensions of a hand-off. The resulting lag must fit into the 5 % of the passivation
/// timeout that remain after an actor is abandoned.
constexpr std::uint64_t extensions_per_timeout_max = 50;
constexpr std::uint64_t failure_report_interval_ms = 1'000;

} // namespace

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
  await_replies_or_stop(target, now_ms);
}

void entity_table::await_replies_or_stop(entity& target, std::uint64_t now_ms) {
  const auto reason = target.reason;
  target.last_use_or_passivation_ms = now_ms;
  const auto until_ms = std::min(
    target.latest_call_deadline_ms,
    now_ms + std::min(options_.drain_timeout_ms, options_.passivation_timeout_ms / 3));
  // Another process may already run the entity, and fenced writes fail, so pacing would only harm.
  if (reason == stop_reason::shard_lost)
    return stop(target);
  const bool is_hand_off = reason == stop_reason::rebalance || reason == stop_reason::shutdown;
  if (target.calls_awaiting_reply.empty())
    return stop_or_enqueue(target, is_hand_off ? phase::queued_in_bulk : phase::queued);
  if (until_ms <= now_ms)
    return stop_or_enqueue(target);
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
  switch (target.state) {
  case phase::waiting_for_slot:
    fail_buffered_calls(
      target,
      make_error(
        errc::overloaded,
        "The key's owner has reached entities_options::actors_max, and its entities are busy."));
    return remove(target);
  case phase::draining:
    return stop_or_enqueue(target);
  case phase::stopping:
  case phase::straggling:
    ++counts_.killed_total;
    record_failed_exit(target, &failed_exits::killed);
    effects_.commands.emplace_back(target.id, entity_commands::kill{});
    return set_phase(target, phase::killed, now_ms + options_.passivation_timeout_ms / 20);
  case phase::killed:
    return draining_shards_.count(target.shard) != 0 ? remove(target)
                                                     : set_phase(target, phase::stuck);
  default:
    QUORATE_CHECK(target.state == phase::slot_reserved);
    return remove(target);
  }
}

/// An idle entity stays active while the stop window is full, so it can still handle messages.
void entity_table::passivate_idle(std::uint64_t now_ms) {
  auto& active = entities_in_phase(phase::active);
  while (!active.empty() && !is_stop_window_full()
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
         && count_in_phase(phase::waiting_for_slot) > count_in_phase(phase::queued)
                                                        + count_in_phase(phase::stopping)
                                                        + count_in_phase(phase::straggling)) {
    auto& oldest = *entities_in_phase(phase::active).front();
    if (oldest.calls_awaiting_reply.empty() || now_ms >= oldest.latest_call_deadline_ms) {
      passivate(oldest, stop_reason::capacity, now_ms);
    } else {
      mark_recently_used(oldest, now_ms);
      --skips;
    }
  }
}

// -- pacing ---------------------------------------------------------------------------------------

std::size_t entity_table::queued_count() const noexcept {
  return count_in_phase(phase::queued) + count_in_phase(phase::queued_in_bulk);
}

bool entity_table::is_stop_window_full() const noexcept {
  return count_in_phase(phase::stopping) >= options_.stop_window;
}

void entity_table::stop_or_enqueue(entity& target, phase queue) {
  if (is_stop_window_full() || queued_count() > 0)
    return set_phase(target, queue);
  stop(target);
}

/// Returns when the oldest entity of the stop window becomes a straggler. Behind a slow store, the
/// entities terminate in order, so the window keeps advancing and no entity becomes a straggler.
std::uint64_t entity_table::straggler_check_ms() const {
  const auto& oldest = *entities_by_phase_[static_cast<std::size_t>(phase::stopping)].front();
  return std::max(oldest.last_use_or_passivation_ms, window_advanced_ms_) + straggler_timeout_ms;
}

/// Moves stragglers out of the stop window, and fills the window from the queues.
void entity_table::stop_queued_entities(std::uint64_t now_ms) {
  if (std::exchange(has_window_advanced_, false))
    window_advanced_ms_ = now_ms;
  auto& window = entities_in_phase(phase::stopping);
  while (!window.empty() && now_ms >= straggler_check_ms())
    set_phase(*window.front(), phase::straggling, window.front()->phase_deadline_ms);
  if (queued_count() == 0 || is_stop_window_full())
    return;
  if ((is_shutting_down_ || !draining_shards_.empty()) && now_ms >= next_extension_ms_) {
    effects_.extends_hand_off = true;
    next_extension_ms_ = now_ms + options_.passivation_timeout_ms / extensions_per_timeout_max;
  }
  while (queued_count() > 0 && !is_stop_window_full()) {
    auto& queue = entities_in_phase(is_bulk_queue_next_ ? phase::queued_in_bulk : phase::queued);
    is_bulk_queue_next_ = !is_bulk_queue_next_;
    if (queue.empty())
      continue;
    queue.front()->last_use_or_passivation_ms = now_ms; // Restarts the passivation timeout.
    stop(*queue.front());
  }
}

// -- failed exit handlers -------------------------------------------------------------------------

void entity_table::on_exit_handler_returned(entity& target, bool has_crashed) {
  if (target.state == phase::straggling || &target == entities_in_phase(phase::stopping).front())
    has_window_advanced_ = true;
  if (has_crashed)
    record_failed_exit(target, &failed_exits::crashed);
}

void entity_table::record_failed_exit(const entity& target, std::uint64_t failed_exits::*count) {
  if (const auto hand_off = draining_shards_.find(target.shard); hand_off != draining_shards_.end())
    hand_off->second.is_graceful = false;
  auto& failures = unreported_failures_ ? *unreported_failures_ : unreported_failures_.emplace();
  ++(failures.*count);
  failures.last_key = target.key;
}

void entity_table::report_failed_exits(std::uint64_t now_ms) {
  const bool is_last_step = is_shutting_down_ && entities_.empty();
  if (!unreported_failures_ || (now_ms < next_failure_report_ms_ && !is_last_step))
    return;
  effects_.failures = std::exchange(unreported_failures_, std::nullopt);
  next_failure_report_ms_ = now_ms + failure_report_interval_ms;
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
