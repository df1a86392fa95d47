// The invariants of a process's shards and entities, which checked builds assert after each event.
#include "runtime/base/debug_check.hpp"
#include "runtime/sharding/entities/entity_table.hpp"
#include "runtime/sharding/shard_owner.hpp"

namespace quorate::sharding {

void shard_owner::check_invariants() const {
  if (!base::should_scan_invariants(shards_.size()))
    return;
  std::size_t callbacks = 0;
  std::size_t cooldowns = 0;
  for (const auto& [number, entry] : shards_) {
    const auto state = entry.run_state;
    const bool awaits_callback = (state == shard_run_state::starting
                                  || state == shard_run_state::stopping)
                                 && !entry.callback_timed_out;
    QUORATE_CHECK(!entry.token || lease_, "shard", number);
    // A shard runs only under the token that its `on_begin` got, and is never released meanwhile.
    QUORATE_CHECK(state != shard_run_state::running || entry.token == entry.token_at_start, number);
    QUORATE_CHECK(state != shard_run_state::running || !entry.is_releasing, "shard", number);
    QUORATE_CHECK(callback_deadlines_.count({entry.callback_deadline_ms, number})
                    == (awaits_callback ? 1U : 0U),
                  "shard", number);
    if (shards_to_claim_.count(number) != 0) {
      QUORATE_CHECK(!entry.token && state == shard_run_state::idle, "shard", number);
      QUORATE_CHECK(!is_draining_ && shards_to_release_.count(number) == 0, "shard", number);
    }
    callbacks += awaits_callback ? 1 : 0;
    cooldowns += entry.in_cooldown ? 1 : 0;
  }
  QUORATE_CHECK(callbacks == callback_deadlines_.size(), "set", options_.name);
  QUORATE_CHECK(cooldowns == shard_cooldown_timers_.size(), "set", options_.name);
}

void entity_table::check_invariants() const {
  if (!base::should_scan_invariants(entities_.size() + calls_.size()))
    return;
  std::size_t in_phases = 0;
  for (const auto& list : entities_by_phase_)
    in_phases += list.size();
  QUORATE_CHECK(in_phases == entities_.size(), in_phases, "of", entities_.size());
  // A key has at most one actor.
  QUORATE_CHECK(entities_by_key_.size() == entities_.size(), "entities", entities_.size());
  std::size_t timers = 0;
  std::size_t calls = 0;
  for (const auto& [id, each] : entities_) {
    QUORATE_CHECK(*each.phase_list_position == &each, "key", each.key);
    QUORATE_CHECK(each.state != phase::active || each.buffered_calls.empty(), "key", each.key);
    QUORATE_CHECK(each.state >= phase::active || each.calls_awaiting_reply.empty(), each.key);
    timers += timers_.count({each.phase_deadline_ms, id});
    for (const auto* held : {&each.calls_awaiting_reply, &each.buffered_calls})
      for (const auto call : *held) {
        const auto tracked = calls_.find(call);
        QUORATE_CHECK(tracked != calls_.end() && tracked->second.receiver == &each, each.key);
        ++calls;
      }
  }
  QUORATE_CHECK(timers == timers_.size(), timers, "of", timers_.size());
  QUORATE_CHECK(calls == calls_.size(), calls, "of", calls_.size());
}

} // namespace quorate::sharding
