// Runs the wake-ups of entities: finds an entity's due reminders and messages, offers them in
// order, and puts the entity back on the agenda.
//
// A reminder runs after the messages that were sent by its due time, and before the others. If such
// a message blocks the inbox, expiries and timeouts wait for it, but other reminders don't. The due
// parked questions precede both, and withdrawals precede those questions. An expiry also waits for
// failing reminders. A request follows the reminders that were due at its arrival.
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
                   entity_reader& reader, std::uint64_t store_retry_ms, bool has_hooks)
    : clock_(clock),
      agenda_(times),
      guard_(guard),
      reader_(reader),
      store_retry_ms_(store_retry_ms),
      has_hooks_(has_hooks) {
    // nop
  }

  /// Returns the entities that have a wake-up.
  const std::set<activation_id>& active() const noexcept {
    return active_;
  }
  bool has_capacity() const noexcept;

  /// Returns false if the entity already has a wake-up, whose end then schedules the next.
  bool start(activation& entity, const agenda::wakeup& due);
  /// Starts a wake-up for the due parked questions, even without capacity, because requests wait
  /// for them. It reads the inbox only if that may have a new withdrawal.
  void start_for_parked(activation& entity);
  /// Returns whether the entity is loaded, and its expiry is overdue.
  bool is_expired(const activation& entity) const;
  /// Returns whether the first request has to wait for a reminder. It passes the reminders that are
  /// failing, stalled or paused, but never an overdue expiry.
  bool holds_request(const activation& entity, bool is_paused) const;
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
  /// Merges the due reminders with the messages, when both have been read.
  void collect_reminders(activation& entity);
  /// Adds a deferred timeout that has got its reminder, if it was due when the wake-up started.
  void add_timeout(activation& entity, const delivery& reminder);
  /// Asks the crash guard about the next delivery.
  crash_guard::verdict admit(activation& entity);
  void block_inbox(activation& entity, std::uint64_t delay_ms);
  /// Retries a reminder or the inbox later, without counting an attempt.
  void postpone(activation& entity, const task& delayed, std::uint64_t delay_ms);
  /// Drops the deliveries that haven't started, and wakes the entity again at `retry_ms`.
  void abort(activation& entity, std::uint64_t retry_ms);
  /// Returns true if a wake-up for a request has ended, and another wouldn't get further now.
  bool end_if_done(activation& entity);

private:
  const instant& now() const noexcept {
    return clock_.now();
  }
  bool is_inherited(const activation& entity, const delivery& reminder) const;
  std::uint64_t due_ms(const wakeup_state& wakeup, const delivery& reminder) const;
  void begin(activation& entity, std::uint64_t waiting_since_ms);
  void schedule_failing_reminders(activation& entity) const;
  bool may_run_reminder(activation& entity, task& next);
  bool may_run_message(activation& entity, const task& next);

  const delivery_clock& clock_;
  agenda& agenda_;
  crash_guard& guard_;
  entity_reader& reader_;
  const std::uint64_t store_retry_ms_;
  const bool has_hooks_; ///< See `engine_options`.
  std::set<activation_id> active_;
  std::set<activation_id> awaiting_guard_;
};

} // namespace quorate::durable
