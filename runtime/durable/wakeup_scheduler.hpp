// Runs the wake-ups of entities: finds an entity's due reminders and messages, offers them in
// order, and puts the entity back on the agenda.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/durable/activation.hpp"
#include "runtime/durable/crash_guard.hpp"
#include "runtime/durable/delivery_clock.hpp"
#include "runtime/durable/entity_reader.hpp"

#include <cstdint>
#include <set>
#include <utility>

namespace quorate::durable {

class wakeup_scheduler {
public:
  /// All references must outlive the scheduler.
  wakeup_scheduler(const delivery_clock& clock, agenda& times, crash_guard& guard,
                   entity_reader& reader)
    : clock_(clock),
      agenda_(times),
      guard_(guard),
      reader_(reader) {
    // nop
  }

  /// Returns the entities that have a wake-up.
  const std::set<activation_id>& active() const noexcept {
    return active_;
  }
  bool has_capacity() const noexcept;

  /// Returns false if the entity already has a wake-up, whose end then schedules the next.
  bool start(activation& entity, const agenda::wakeup& due);
  /// Drops the wake-up of an entity whose shard is released.
  void remove(const activation& entity) {
    active_.erase(entity.id);
  }
  /// Returns whether the next reminder or message may be taken. Drops those that are no longer due.
  bool has_delivery(activation& entity, bool is_paused);
  /// Returns the entities that the crash guard has held back since the last call.
  std::set<activation_id> take_awaiting_guard() {
    return std::exchange(awaiting_guard_, {});
  }

  // -- These methods require a wake-up.

  void on_inbox(activation& entity, const kv::range_reply& page);
  void collect_reminders(activation& entity);
  /// Asks the crash guard about the next delivery.
  crash_guard::verdict admit(activation& entity);
  void block_inbox(activation& entity, std::uint64_t delay_ms);
  /// Retries a reminder or the inbox later, without counting an attempt.
  void postpone(activation& entity, const task& delayed, std::uint64_t delay_ms);
  /// Drops the deliveries that haven't started, and wakes the entity again at `retry_ms`.
  void abort(activation& entity, std::uint64_t retry_ms);
  void end_if_done(activation& entity);

private:
  const instant& now() const noexcept {
    return clock_.now();
  }
  bool is_inherited(const activation& entity, const delivery& reminder) const;

  const delivery_clock& clock_;
  agenda& agenda_;
  crash_guard& guard_;
  entity_reader& reader_;
  std::set<activation_id> active_;
  std::set<activation_id> awaiting_guard_;
};

} // namespace quorate::durable
