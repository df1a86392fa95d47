#include "runtime/durable/wakeup_scheduler.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

/// Enough to fill a commit, and few enough that a backlog of reminders doesn't starve requests.
constexpr std::size_t wakeups_max = 256;

task& add_delivery(wakeup_state& wakeup, task::source origin, delivery content) {
  ++wakeup.tasks;
  auto& added = wakeup.deliveries.emplace_back();
  added.origin = origin;
  added.content = std::move(content);
  return added;
}

void read_inbox_by(wakeup_state& wakeup, std::uint64_t steady_ms) {
  wakeup.next_inbox_ms = std::min(wakeup.next_inbox_ms, steady_ms);
}

} // namespace

// -- wake-ups -------------------------------------------------------------------------------------

bool wakeup_scheduler::has_capacity() const noexcept {
  return active_.size() < wakeups_max;
}

bool wakeup_scheduler::start(activation& entity, const agenda::wakeup& due) {
  if (entity.wakeup) {
    if (due.reads_inbox)
      read_inbox_by(*entity.wakeup, now().steady_ms);
    return false;
  }
  active_.insert(entity.id);
  entity.wakeup.emplace().waiting_since_ms = std::min(due.waiting_since_ms, now().steady_ms);
  // Only a wake-up that reads the inbox can clear a suspect.
  entity.wakeup->is_complete = due.reads_inbox || guard_.is_suspect(entity.location);
  if (entity.wakeup->is_complete)
    reader_.read_inbox(entity);
  return true;
}

/// Returns whether the reminder may have been due for the shard's previous owner. That is unknown
/// if its due time comes from a clock that was ahead.
bool wakeup_scheduler::is_inherited(const activation& entity, const delivery& reminder) const {
  const auto owned_ms = now().steady_ms - entity.acquired_ms;
  return reminder.due_ms + owned_ms <= now().wall_ms + delivery_clock::step_ms_min
         || clock_.due_ms(reminder) != reminder.due_ms;
}

void wakeup_scheduler::collect_reminders(activation& entity) {
  auto& wakeup = *entity.wakeup;
  if (!entity.is_loaded || !std::exchange(wakeup.awaits_load, false))
    return;
  for (const auto& reminder : entity.reminders)
    if (clock_.due_ms(reminder) <= now().wall_ms)
      add_delivery(wakeup, task::source::reminder, reminder).is_inherited = is_inherited(entity,
                                                                                         reminder);
    else if (is_inherited(entity, reminder))
      wakeup.is_complete = false;
}

void wakeup_scheduler::end_if_done(activation& entity) {
  auto& wakeup = *entity.wakeup;
  if (wakeup.awaits_load || wakeup.inbox_read || wakeup.tasks > 0 || entity.load
      || entity.is_delivering)
    return;
  auto reminder_ms = never;
  for (const auto& reminder : entity.reminders)
    if (entity.is_loaded && wakeup.postponed_reminders.count(reminder.reminder) == 0)
      reminder_ms = std::min(reminder_ms, clock_.due_ms(reminder));
  // No time is in the past, so a busy entity queues after the entities that are already due.
  agenda_.set_reminder(entity.location, std::max(reminder_ms, now().wall_ms));
  if (const auto next_ms = std::min(wakeup.next_inbox_ms, wakeup.retry_ms); next_ms != never)
    agenda_.hint_deliveries(entity.location, std::max(next_ms, now().steady_ms),
                            wakeup.has_backlog ? wakeup.waiting_since_ms : now().steady_ms);
  guard_.end_wakeup(entity.location, wakeup.is_complete);
  active_.erase(entity.id);
  entity.wakeup.reset();
}

void wakeup_scheduler::on_inbox(activation& entity, const kv::range_reply& page) {
  auto& wakeup = *entity.wakeup;
  for (const auto& record : page.range.records) {
    auto message = read_delivery(record.value);
    if (const auto due_ms = clock_.due_ms(message); due_ms > now().wall_ms) {
      wakeup.has_backlog = true;
      wakeup.is_complete = false;
      return read_inbox_by(wakeup, now().steady_ms + (due_ms - now().wall_ms));
    }
    auto& added = add_delivery(wakeup, task::source::inbox, std::move(message));
    added.inbox_key = record.key;
    added.is_inherited = record.create_revision < entity.token;
  }
  if (page.range.has_more) {
    wakeup.has_backlog = true;
    read_inbox_by(wakeup, now().steady_ms);
  }
}

// -- delays ---------------------------------------------------------------------------------------

void wakeup_scheduler::block_inbox(activation& entity, std::uint64_t delay_ms) {
  entity.wakeup->is_inbox_blocked = entity.wakeup->has_backlog = true;
  entity.wakeup->is_complete = false;
  entity.wakeup->next_inbox_ms = now().steady_ms + delay_ms;
}

void wakeup_scheduler::postpone(activation& entity, const task& delayed, std::uint64_t delay_ms) {
  auto& wakeup = *entity.wakeup;
  wakeup.is_complete = false;
  if (delayed.origin == task::source::inbox)
    return block_inbox(entity, delay_ms);
  wakeup.has_backlog = true;
  wakeup.postponed_reminders.insert(delayed.content.reminder);
  wakeup.retry_ms = std::min(wakeup.retry_ms, now().steady_ms + delay_ms);
}

void wakeup_scheduler::abort(activation& entity, std::uint64_t retry_ms) {
  auto& wakeup = *entity.wakeup;
  wakeup.tasks -= std::exchange(wakeup.deliveries, {}).size();
  wakeup.inbox_read = {};
  wakeup.awaits_load = wakeup.is_complete = false;
  wakeup.has_backlog = true;
  wakeup.retry_ms = retry_ms;
}

// -- deliveries -----------------------------------------------------------------------------------

bool wakeup_scheduler::has_delivery(activation& entity, bool is_paused) {
  if (!entity.wakeup || is_paused)
    return false;
  for (auto& waiting = entity.wakeup->deliveries; !waiting.empty();
       waiting.pop_front(), --entity.wakeup->tasks) {
    auto& next = waiting.front();
    if (next.origin == task::source::reminder) { // An earlier handler may have changed the
                                                 // reminder.
      const auto current = find_reminder(entity.reminders, next.content.reminder);
      if (current == entity.reminders.end())
        continue;
      if (clock_.due_ms(*current) > now().wall_ms) {
        entity.wakeup->is_complete &= !is_inherited(entity, *current);
        continue;
      }
      next.content = *current;
    } else if (entity.wakeup->is_inbox_blocked && !next.refusal) {
      continue;
    }
    return next.refusal || admit(entity) != crash_guard::verdict::wait;
  }
  return false;
}

crash_guard::verdict wakeup_scheduler::admit(activation& entity) {
  const auto verdict = guard_.admit(entity.location, entity.wakeup->deliveries.front());
  if (verdict == crash_guard::verdict::wait)
    awaiting_guard_.insert(entity.id);
  return verdict;
}

} // namespace quorate::durable
