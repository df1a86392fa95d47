// The part of `engine` that delivers reminders and messages from other entities.
#include "runtime/base/limits.hpp"
#include "runtime/client/durable/engine.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

/// Enough to fill a commit, and few enough that a backlog of reminders doesn't starve requests.
constexpr std::size_t wakeups_max = 256;

reminder_list::iterator find_reminder(reminder_list& reminders, const std::string& name) {
  return std::find_if(reminders.begin(), reminders.end(),
                      [&name](const delivery& x) { return x.reminder == name; });
}

/// Sets a reminder, or cancels it if `change` has no message. Returns whether the list changed.
bool replace_reminder(reminder_list& reminders, const delivery& change) {
  const auto previous = find_reminder(reminders, change.reminder);
  const bool existed = previous != reminders.end();
  if (existed)
    reminders.erase(previous);
  if (change.message.empty())
    return existed;
  const auto is_earlier = [](const delivery& a, const delivery& b) { return a.due_ms < b.due_ms; };
  reminders.insert(std::upper_bound(reminders.begin(), reminders.end(), change, is_earlier),
                   change);
  return true;
}

shared_bytes encode_reminders(const reminder_list& reminders) {
  return reminders.empty() ? std::string{} : write_record(reminders);
}

task& add_delivery(activation& entity, task::source origin, delivery content) {
  ++entity.wakeup->tasks;
  auto& added = entity.mailbox.emplace_back();
  added.origin = origin;
  added.content = std::move(content);
  return added;
}

void read_inbox_by(wakeup_state& wakeup, std::uint64_t wall_ms) {
  wakeup.next_inbox_ms = std::min(wakeup.next_inbox_ms, wall_ms);
}

} // namespace

// -- wake-ups -------------------------------------------------------------------------------------

bool engine::can_wake() const noexcept {
  return wakeups_ < wakeups_max;
}

void engine::start_wakeups() {
  while (can_wake() && agenda_.earliest_ms() <= now_.wall_ms) {
    auto due = agenda_.pop();
    auto& entity = activate(std::move(due.entity));
    if (entity.wakeup) { // The end of the current wake-up schedules the next.
      if (due.has_messages)
        read_inbox_by(*entity.wakeup, now_.wall_ms);
      continue;
    }
    ++wakeups_;
    entity.wakeup.emplace().awaits_inbox = due.has_messages;
    if (due.has_messages)
      read({entity.id, folder::inbox});
    advance(entity);
  }
}

void engine::advance_wakeup(activation& entity) {
  auto& wakeup = *entity.wakeup;
  if (entity.is_loaded && std::exchange(wakeup.awaits_load, false))
    for (const auto& reminder : entity.reminders)
      if (reminder.due_ms <= now_.wall_ms)
        add_delivery(entity, task::source::reminder, reminder);
  if (wakeup.awaits_load || wakeup.awaits_inbox || wakeup.tasks > 0 || entity.load)
    return;
  // No time is in the past, so a busy entity queues after the entities that are already due.
  agenda_.set_reminder(entity.location, std::max({entity.is_loaded ? entity.next_reminder_ms() : 0,
                                                  wakeup.next_reminder_ms_min, now_.wall_ms}));
  agenda_.hint_messages(entity.location, std::max(wakeup.next_inbox_ms, now_.wall_ms));
  entity.wakeup.reset();
  --wakeups_;
}

void engine::on_inbox(activation& entity, const result<kv::range_result>& page) {
  entity.wakeup->awaits_inbox = false;
  if (!page) {
    if (!sharding::is_transient(page.error().code))
      report(entity, "The inbox can't be read", page.error());
    return postpone(entity, task::source::inbox);
  }
  for (const auto& record : page->records) {
    // No handler accepts an unreadable record, so its bytes end up in a dead letter.
    auto message = read_record<delivery>(record.value.view())
                     .value_or(delivery{{}, 0, 0, record.value});
    if (message.due_ms > now_.wall_ms)
      return read_inbox_by(*entity.wakeup, message.due_ms);
    add_delivery(entity, task::source::inbox, std::move(message)).inbox_key = record.key;
  }
  if (page->has_more)
    read_inbox_by(*entity.wakeup, now_.wall_ms);
}

/// Retries the reminders or the inbox later, without counting an attempt.
void engine::postpone(activation& entity, task::source origin) {
  const auto retry_ms = now_.wall_ms + options_.store_retry_ms;
  if (origin == task::source::reminder) {
    entity.wakeup->next_reminder_ms_min = retry_ms;
  } else {
    entity.wakeup->is_inbox_blocked = true;
    entity.wakeup->next_inbox_ms = retry_ms;
  }
}

// -- deliveries -----------------------------------------------------------------------------------

/// Returns whether the first reminder or message needs its handler. Otherwise removes it from the
/// mailbox.
bool engine::prepare_delivery(activation& entity) {
  auto& next = entity.mailbox.front();
  bool is_due = !entity.wakeup->is_inbox_blocked || next.refusal;
  if (next.origin == task::source::reminder) { // An earlier handler may have changed the reminder.
    const auto current = find_reminder(entity.reminders, next.content.reminder);
    is_due = current != entity.reminders.end() && current->due_ms <= now_.wall_ms;
    if (is_due)
      next.content = *current;
  }
  if (is_due && !next.refusal)
    return true;
  if (is_due)
    stage_failed_attempt(entity, *std::exchange(next.refusal, std::nullopt));
  else
    complete(entity, entity.mailbox, shared_bytes{});
  return false;
}

/// Removes the handled reminder, and applies the handler's changes. Changes nothing on error.
result<void> engine::change_reminders(activation& entity, const handler_result& outcome,
                                      change_set& changes) {
  const auto& handled = entity.mailbox.front();
  const bool has_fired = handled.origin == task::source::reminder;
  bool has_changed = has_fired || (outcome.clears_reminders && !entity.reminders.empty());
  if (!has_changed && outcome.reminders.empty())
    return {};
  auto reminders = outcome.clears_reminders ? reminder_list{} : entity.reminders;
  if (has_fired)
    replace_reminder(reminders, {handled.content.reminder, 0, 0, {}});
  for (const auto& change : outcome.reminders) {
    if (!change.message.empty()
        && (change.reminder.empty() || change.reminder.size() > limits::durable_key_bytes_max))
      return make_error(errc::invalid_argument, "A reminder's name must have 1 to 4,096 bytes.");
    has_changed = replace_reminder(reminders, change) || has_changed;
    if (reminders.size() > limits::durable_reminders_max)
      return make_error(errc::too_many_keys, "An entity is limited to 4,096 reminders.");
  }
  if (!has_changed)
    return {};
  auto encoded = encode_reminders(reminders);
  if (encoded.size() > limits::durable_reminder_bytes_max)
    return make_error(errc::value_too_large,
                      "An entity's reminders are limited to 1 MiB together.");
  changes.writes.push_back(
    {keys_.key(folder::reminders, entity.location.second), std::move(encoded)});
  entity.reminders = std::move(reminders);
  agenda_.set_reminder(entity.location, entity.next_reminder_ms());
  return {};
}

/// Schedules the next attempt of the first reminder or message, or dead-letters it.
void engine::stage_failed_attempt(activation& entity, error reason) {
  auto& failed = entity.mailbox.front();
  const auto& key = entity.location.second;
  change_set changes;
  auto retry = failed.content;
  const bool is_dead = ++retry.attempts >= options_.attempts_max;
  retry.due_ms = now_.wall_ms + options_.retry_backoff.delay_after_failures(retry.attempts);
  if (is_dead)
    changes.writes.push_back(
      {keys_.key(folder::dead, key, writer_.next_message_id()),
       write_record(delivery{retry.reminder, now_.wall_ms, retry.attempts,
                             std::exchange(retry.message, {}), to_string(reason)})});
  if (failed.origin == task::source::reminder) {
    replace_reminder(entity.reminders, retry);
    changes.writes.push_back(
      {keys_.key(folder::reminders, key), encode_reminders(entity.reminders)});
  } else if (is_dead) {
    changes.writes.push_back({failed.inbox_key, {}});
  } else {
    changes.writes.push_back({failed.inbox_key, write_record(retry)});
    entity.wakeup->is_inbox_blocked = true;
    read_inbox_by(*entity.wakeup, retry.due_ms);
  }
  failed.failure = std::move(reason);
  stage(entity, std::move(changes));
}

} // namespace quorate::durable
