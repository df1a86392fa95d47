// The part of `engine` that changes an entity's reminders, and records failed attempts.
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/durable/engine.hpp"
#include "runtime/queues/transitions.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

/// Beyond this number, the dead letters of cancelled reminders wouldn't fit into one transaction.
constexpr std::size_t cancelled_letters_max = limits::durable_outputs_max;

bool have_same_rule(const delivery& a, const delivery& b) {
  const auto first = a.open();
  if (first.kind != kv::envelope_kind::cron_reminder)
    return false;
  const auto second = b.open();
  return second.kind == first.kind && second.subject == first.subject;
}

/// Sets a reminder, or cancels it if `change` has no message. Returns whether the list changed.
/// `keeps_times`: a reminder that is replaced with the same rule only gets the new message.
bool replace_reminder(reminder_table& reminders, const delivery& change, bool keeps_times = false) {
  const auto* previous = reminders.find(change.reminder);
  const bool existed = previous != nullptr;
  if (existed && keeps_times && have_same_rule(*previous, change)) {
    auto changed = *previous;
    changed.message = change.message;
    reminders.update(changed);
    return true;
  }
  if (existed)
    reminders.erase(change.reminder);
  if (change.message.empty())
    return existed;
  reminders.insert(change);
  return true;
}

shared_reminders with_reminder(reminder_table reminders, const delivery& change) {
  replace_reminder(reminders, change);
  return share_reminders(std::move(reminders));
}

/// Returns a delivery with the cause of its failure.
delivery with_cause(delivery failed, const error& reason, const reminder_table& reminders) {
  constexpr std::size_t cause_bytes_max = 512;
  const bool is_reminder = !failed.reminder.empty();
  const bool has_space = !is_reminder
                         || reminders.record_bytes({}) < limits::durable_reminder_bytes_max / 4;
  failed.cause = base::truncate_utf8(to_string(reason), has_space ? cause_bytes_max : 0);
  if (is_reminder)
    failed.phase_ms = failed.phase_ms.value_or(failed.due_ms);
  return failed;
}

void mark_dead_letter(delivery& letter, const question_view& questions) {
  auto content = letter.open();
  if (content.kind == kv::envelope_kind::question) {
    content.kind = kv::envelope_kind::message; // A retry must not send a second reply.
    content.subject.clear();
    content.is_strict = false;
  } else if (!questions.answered || questions.is_timeout) {
    return;
  }
  content.question_id = questions.id;
  content.was_dead_lettered = true;
  auto sealed = seal(std::move(content));
  letter.message = std::move(sealed.message);
  letter.header = std::move(sealed.header);
}

} // namespace

/// Sets the next occurrence before the handler's own changes, which may cancel or replace it.
result<void> engine::repeat_reminder(const task& handled, handler_result& outcome) const {
  const auto& fired = handled.content;
  if (fired.reminder.empty() || outcome.erases)
    return {};
  const auto now_ms = now().wall_ms;
  const auto repeat_at = [&](std::uint64_t due_ms, std::uint64_t delay_ms) {
    outcome.reminders.insert(
      outcome.reminders.begin(),
      reminder_after(fired.reminder, due_ms - delay_ms, delay_ms, fired.message));
  };
  const auto content = fired.open();
  auto period_ms = content.period_ms;
  if (content.kind == kv::envelope_kind::cron_reminder) {
    const auto rule = queues::schedule_rule::parse(content.subject, options_.time_zones);
    if (!rule)
      return rule.error();
    period_ms = rule->interval_ms();
    if (const auto next_ms = period_ms == 0 ? rule->next_occurrence_after(now_ms) : std::nullopt)
      repeat_at(*next_ms, *next_ms - now_ms);
  }
  if (period_ms == 0)
    return {};
  period_ms = std::min(period_ms, limits::job_duration_ms_max);
  const auto due_ms = fired.phase_ms.value_or(fired.due_ms);
  const auto late_ms = due_ms != 0 ? now_ms - std::min(now_ms, due_ms) : 0;
  repeat_at(now_ms + period_ms - late_ms % period_ms, period_ms);
  return {};
}

/// Writes the `entity_record`: removes the handled reminder, and applies the handler's changes.
/// Changes nothing on error.
result<void> engine::change_record(activation& entity, const handler_result& outcome,
                                   const entity_rows::plan& rows, change_set& changes) {
  const auto& handled = entity.mailbox.front();
  const bool has_fired = handled.origin == task::source::reminder;
  bool has_changed = has_fired || rows.changes_status
                     || (outcome.erases && !entity.reminders->empty());
  if (!has_changed && outcome.reminders.empty())
    return {};
  auto reminders = outcome.erases ? reminder_table{} : *entity.reminders;
  if (has_fired)
    reminders.erase(handled.content.reminder);
  for (const auto& change : outcome.reminders) {
    if (!change.message.empty()
        && (change.reminder.empty() || change.reminder.size() > limits::durable_key_bytes_max))
      return make_error(errc::invalid_argument, "A reminder's name must have 1 to 4,096 bytes.");
    has_changed = replace_reminder(reminders, change, true) || has_changed;
    if (reminders.size() > limits::durable_reminders_max)
      return make_error(errc::too_many_keys, "An entity is limited to 4,096 reminders.");
  }
  if (!has_changed)
    return {};
  if (reminders.record_bytes(rows.status) > limits::durable_reminder_bytes_max)
    return make_error(errc::value_too_large,
                      "An entity's reminders are limited to 1 MiB together.");
  // A wake-up takes the entity off the agenda's list of backlogs.
  if (!has_fired && entity.reminders->has_failing() && !reminders.has_failing())
    agenda_.hint_deliveries(entity.location, now().steady_ms, now().steady_ms);
  entity.reminders = share_reminders(std::move(reminders));
  changes.add_record(keys_.key(folder::reminders, entity.location.second), entity.reminders,
                     rows.status, outcome.reminders.size() + (has_fired ? 1 : 0));
  entity.stalled_reminders.erase(handled.content.reminder);
  for (const auto& change : outcome.reminders)
    entity.stalled_reminders.erase(change.reminder);
  if (outcome.erases)
    entity.stalled_reminders.clear();
  agenda_.set_reminder(entity.location, clock_.due_ms(*entity.reminders));
  return {};
}

/// Deletes the dead letters of the reminders that the handler has cancelled or replaced, so that no
/// retry delivers them. An expiry is nobody's decision about a letter, so it deletes none.
result<void> engine::cancel_dead_letters(const activation& entity, const handler_result& outcome,
                                         change_set& changes) const {
  if (entity.dead_reminders.empty() || mutated(mutant::durable_dead_letter_outlives_cancel))
    return {};
  if (outcome.erases && !entity.mailbox.front().content.is_expiry()) {
    changes.erased_ranges.push_back(keys_.dead_reminders(entity.location.second));
    return {};
  }
  std::set<std::string_view> letters;
  for (const auto& change : outcome.reminders)
    for (auto [next, end] = entity.dead_reminders.equal_range(change.reminder); next != end; ++next)
      letters.insert(next->second);
  if (letters.size() + outcome.output_count() > cancelled_letters_max)
    return make_error(
      errc::too_many_keys,
      "A handler call is limited to 128 messages, jobs and changes of dead-lettered reminders.");
  for (const auto key : letters)
    changes.writes.push_back({std::string{key}, {}});
  return {};
}

void engine::write_reminders(activation& entity, change_set& changes) const {
  changes.add_record(keys_.key(folder::reminders, entity.location.second), entity.reminders,
                     entity.rows.status(), 1);
}

/// Gives a deferred timeout its reminder, if that timeout has become the earliest.
void engine::set_next_timeout(activation& entity, change_set& changes) {
  if (!entity.questions.has_deferred_timeouts())
    return;
  const auto timeout = entity.questions.take_next_timeout(keys_.asker(entity.location.second),
                                                          *entity.reminders, changes);
  if (!timeout)
    return;
  entity.reminders = with_reminder(*entity.reminders, *timeout);
  write_reminders(entity, changes);
  agenda_.set_reminder(entity.location, clock_.due_ms(*entity.reminders));
  if (entity.wakeup)
    wakeups_.add_timeout(entity, *timeout);
}

/// Writes the dead letter of the first task, and tells an asker of the failure.
void engine::write_dead_letter(activation& entity, delivery letter, const error& reason,
                               change_set& changes) {
  const auto& failed = entity.mailbox.front();
  const auto& key = entity.location.second;
  outbox_.add_reply(key, failed.content, reason, changes);
  const auto questions = view_questions(entity);
  entity.questions.on_dead_letter(keys_.asker(key), questions, changes);
  mark_dead_letter(letter, questions);
  // The letter of a reminder that release 0.4.0 has retried through the inbox is a reminder's, too.
  const auto letter_key = keys_.key(
    folder::dead, key,
    letter.reminder.empty() ? dead_message_id(id_in(failed.inbox_key)) : writer_.next_message_id());
  letter.due_ms = now().wall_ms;
  letter.cause = to_string(reason);
  changes.writes.push_back({letter_key, write_record(letter)});
  if (!letter.reminder.empty())
    entity.dead_reminders.emplace(letter.reminder, letter_key);
}

/// Records a failed attempt of the first reminder or message. The service's limit ends its retries.
void engine::stage_failed_attempt(activation& entity, error reason, failure_outcome next) {
  auto& failed = entity.mailbox.front();
  if (failed.record == nullptr) // No handler has failed.
    record(entity, {}, &reason);
  change_set changes;
  auto retry = with_cause(failed.content, reason, *entity.reminders);
  ++retry.attempts;
  const auto attempts_max = mutated(mutant::durable_failure_ends_retries) ? 10
                                                                          : options_.attempts_max;
  failed.after_failure = attempts_max != 0 && retry.attempts >= attempts_max
                           ? failure_outcome::dead_letter
                           : next;
  const auto delay_ms = options_.retry_backoff.delay_after_failures(retry.attempts);
  retry.due_ms = next == failure_outcome::hold ? delivery::held_due_ms : now().wall_ms + delay_ms;
  if (failed.is_dead())
    write_dead_letter(entity, retry, reason, changes);
  if (failed.origin == task::source::reminder) {
    entity.reminders = with_reminder(
      *entity.reminders, failed.is_dead() ? reminder_cancellation(retry.reminder) : retry);
    write_reminders(entity, changes);
    if (failed.after_failure == failure_outcome::hold)
      changes.writes.push_back({keys_.reserve_claim(entity.location.second), {}});
  } else if (failed.is_dead()) {
    remove_message(entity, failed.inbox_key, changes);
  } else {
    if (failed.is_parked_question()) // It returns to its position in the inbox.
      remove_message(entity, failed.inbox_key, changes);
    changes.writes.push_back(
      {keys_.key(folder::inbox, entity.location.second, {}).append(unparked_id(failed.inbox_key)),
       write_record(retry)});
    if (!mutated(mutant::durable_message_passes_failure))
      wakeups_.block_inbox(entity, delay_ms);
  }
  failed.failure = std::move(reason);
  stage(entity, std::move(changes));
}

} // namespace quorate::durable
