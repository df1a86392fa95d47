// The part of `engine` that finds an entity's due reminders and messages, and offers them to its
// handler.
#include "runtime/durable/engine.hpp"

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

bool engine::can_wake() const noexcept {
  return wakeups_.size() < wakeups_max && control_.modified && !control_.is_paused
         && !control_.is_pending;
}

void engine::start_wakeups() {
  while (can_wake() && agenda_.due_in_ms(now()) == 0) {
    auto due = agenda_.pop(now());
    auto& entity = activate(std::move(due.entity));
    if (entity.wakeup) { // The end of the current wake-up schedules the next.
      if (due.reads_inbox)
        read_inbox_by(*entity.wakeup, now().steady_ms);
      continue;
    }
    wakeups_.insert(entity.id);
    entity.wakeup.emplace().waiting_since_ms = std::min(due.waiting_since_ms, now().steady_ms);
    // Only a wake-up that reads the inbox can clear a suspect.
    entity.wakeup->is_complete = due.reads_inbox || guard_.is_suspect(entity.location);
    if (entity.wakeup->is_complete)
      entity.wakeup->inbox_read = read({entity.id, folder::inbox});
    advance(entity);
  }
}

/// Returns whether the reminder may have been due for the shard's previous owner. That is unknown
/// if its due time comes from a clock that was ahead.
bool engine::is_inherited(const activation& entity, const delivery& reminder) const {
  const auto owned_ms = now().steady_ms - shards_.at(entity.location.first).acquired_ms;
  return reminder.due_ms + owned_ms <= now().wall_ms + delivery_clock::step_ms_min
         || clock_.due_ms(reminder) != reminder.due_ms;
}

void engine::collect_reminders(activation& entity) {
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

void engine::end_wakeup_if_done(activation& entity) {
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
  wakeups_.erase(entity.id);
  entity.wakeup.reset();
}

void engine::on_inbox(activation& entity, const result<kv::range_result>& page) {
  auto& wakeup = *entity.wakeup;
  wakeup.inbox_read = {};
  if (!page) {
    if (!sharding::is_transient(page.error().code))
      report(entity, "The inbox can't be read", page.error());
    return block_inbox(entity, options_.store_retry_ms);
  }
  for (const auto& record : page->records) {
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
  if (page->has_more) {
    wakeup.has_backlog = true;
    read_inbox_by(wakeup, now().steady_ms);
  }
}

// -- delays ---------------------------------------------------------------------------------------

void engine::block_inbox(activation& entity, std::uint64_t delay_ms) {
  entity.wakeup->is_inbox_blocked = entity.wakeup->has_backlog = true;
  entity.wakeup->is_complete = false;
  entity.wakeup->next_inbox_ms = now().steady_ms + delay_ms;
}

/// Retries a reminder or the inbox later, without counting an attempt.
void engine::postpone(activation& entity, const task& delayed, std::uint64_t delay_ms) {
  auto& wakeup = *entity.wakeup;
  wakeup.is_complete = false;
  if (delayed.origin == task::source::inbox)
    return block_inbox(entity, delay_ms);
  wakeup.has_backlog = true;
  wakeup.postponed_reminders.insert(delayed.content.reminder);
  wakeup.retry_ms = std::min(wakeup.retry_ms, now().steady_ms + delay_ms);
}

/// Drops the deliveries that haven't started, and wakes the entity again at `retry_ms`.
void engine::abort_wakeup(activation& entity, std::uint64_t retry_ms) {
  auto& wakeup = *entity.wakeup;
  while (!wakeup.deliveries.empty())
    complete(entity, wakeup.deliveries, shared_bytes{});
  wakeup.inbox_read = {};
  wakeup.awaits_load = wakeup.is_complete = false;
  wakeup.has_backlog = true;
  wakeup.retry_ms = retry_ms;
}

// -- deliveries -----------------------------------------------------------------------------------

/// Returns whether the next reminder or message may be taken. Drops those that are no longer due.
bool engine::has_delivery(activation& entity) {
  if (!entity.wakeup || control_.is_paused)
    return false;
  for (auto& waiting = entity.wakeup->deliveries; !waiting.empty();
       complete(entity, waiting, shared_bytes{})) {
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

/// Moves the next delivery to the mailbox, and returns true if it needs its handler.
bool engine::prepare_delivery(activation& entity) {
  auto& waiting = entity.wakeup->deliveries;
  const auto refusal = std::exchange(waiting.front().refusal, std::nullopt);
  const bool is_poison = !refusal && admit(entity) == crash_guard::verdict::dead_letter;
  entity.mailbox.splice(entity.mailbox.begin(), waiting, waiting.begin());
  if (refusal)
    stage_failed_attempt(entity, *refusal, false);
  else if (is_poison)
    stage_failed_attempt(
      entity,
      make_error(errc::handler_failed,
                 "Its process has crashed too often while the handler was running; crashes_max is "
                   + std::to_string(options_.crashes_max) + '.'),
      true);
  return !refusal && !is_poison;
}

} // namespace quorate::durable
