#include "runtime/durable/wakeup_scheduler.hpp"

#include "runtime/base/debug_check.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <vector>

namespace quorate::durable {

namespace {

/// Enough to fill a commit, and few enough that a backlog of reminders doesn't starve requests.
constexpr std::size_t wakeups_max = 256;

using task_position = std::list<task>::iterator;

task& add_delivery(wakeup_state& wakeup, task_position before, task::source origin,
                   delivery content) {
  ++wakeup.tasks;
  auto& added = *wakeup.deliveries.emplace(before);
  added.origin = origin;
  added.content = std::move(content);
  return added;
}

void read_inbox_by(wakeup_state& wakeup, std::uint64_t steady_ms) {
  wakeup.next_inbox_ms = std::min(wakeup.next_inbox_ms, steady_ms);
}

/// Requests pass a reminder that `is_stalled`, unless the store's state is in doubt.
void skip_reminder(activation& entity, const delivery& reminder, bool is_stalled) {
  auto& wakeup = *entity.wakeup;
  if (is_stalled && !wakeup.holds_reminders)
    entity.stalled_reminders.insert(reminder.reminder);
  wakeup.is_complete = false;
  wakeup.has_backlog = true;
  wakeup.postponed_reminders.insert(reminder.reminder);
  if (reminder.is_expiry()) // Nothing that is due later may see the expired state.
    wakeup.is_inbox_blocked = wakeup.holds_reminders = true;
}

/// Returns the next parked question that belongs to this wake-up, or null.
const parked_questions::due_question* next_parked(const activation& entity) {
  return entity.is_loaded && !entity.wakeup->holds_parked ? entity.parked.first_due() : nullptr;
}

/// Puts that question before the other deliveries. It replaces an earlier offer, because a change
/// may have woken an older question.
void offer_parked(activation& entity) {
  auto& wakeup = *entity.wakeup;
  auto& waiting = wakeup.deliveries;
  for (; !waiting.empty() && waiting.front().is_parked_question() && !waiting.front().refusal;
       --wakeup.tasks)
    waiting.pop_front();
  const auto* due = next_parked(entity);
  if (due != nullptr
      && (waiting.empty()
          || !(waiting.front().refusal || is_withdrawal(waiting.front().inbox_key))))
    add_delivery(wakeup, waiting.begin(), task::source::inbox, {}).inbox_key = due->second;
}

/// Moves the page's withdrawals to its front. Returns false, and drops everything else, if the next
/// page may have further withdrawals.
bool put_withdrawals_first(wakeup_state& wakeup) {
  auto& page = wakeup.deliveries;
  const bool is_last_page = !wakeup.partial_page || !is_withdrawal(page.back().inbox_key);
  std::list<task> withdrawals;
  for (auto next = page.begin(); next != page.end();)
    if (const auto current = next++; is_withdrawal(current->inbox_key))
      withdrawals.splice(withdrawals.end(), page, current);
  if (!is_last_page) {
    wakeup.tasks -= std::exchange(page, {}).size();
    wakeup.holds_parked = true;
    wakeup.is_complete = false;
  }
  page.splice(page.begin(), withdrawals);
  return is_last_page;
}

/// A rollback or an earlier task may have changed the question.
bool may_run_parked(const activation& entity, task& next) {
  const auto* current = entity.parked.find(next.inbox_key);
  if (current == nullptr || (entity.wakeup->holds_parked && !next.refusal))
    return false;
  next.content = current->content;
  next.is_inherited = current->stored_at && current->stored_at < entity.token;
  return true;
}

/// Returns the position after the last message that was sent by `due_ms`.
task_position after_timely(const std::vector<task_position>& messages, std::uint64_t due_ms,
                           task_position end) {
  for (auto next = messages.rbegin(); next != messages.rend(); end = *next++)
    if ((*next)->sent_ms <= due_ms && !mutated(mutant::durable_timer_overtakes))
      break;
  return end;
}

/// Returns a revision before which the messages of the time until `due_ms` were stored. Their ids
/// are lower than that revision. A `known` bound keeps a steady flood from delaying a reminder
/// forever.
revision late_revision(const std::vector<task_position>& messages, std::uint64_t due_ms,
                       revision page, const std::map<std::uint64_t, revision>& known) {
  const auto bound = known.lower_bound(due_ms);
  auto out = bound != known.end() ? bound->second : page;
  for (const auto& message : messages)
    if (message->sent_ms > due_ms)
      out = std::min(out, message->stored_at);
  return out;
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
  begin(entity, std::min(due.waiting_since_ms, now().steady_ms));
  entity.parked_retry_ms = 0;
  reader_.read_inbox(entity);
  return true;
}

void wakeup_scheduler::start_for_parked(activation& entity) {
  if (const auto due = agenda_.pop_inbox(entity.location, now())) {
    start(entity, *due);
    return;
  }
  begin(entity, now().steady_ms);
  entity.wakeup->awaits_load = entity.wakeup->is_complete = false;
}

void wakeup_scheduler::begin(activation& entity, std::uint64_t waiting_since_ms) {
  QUORATE_DEBUG_CHECK(!entity.wakeup && !entity.idle_position, "key", entity.location.second);
  active_.insert(entity.id);
  entity.wakeup.emplace().waiting_since_ms = waiting_since_ms;
  entity.wakeup->started_wall_ms = now().wall_ms;
}

bool wakeup_scheduler::is_expired(const activation& entity) const {
  if (!entity.is_loaded || mutated(mutant::durable_expired_state_served))
    return false;
  const auto* expiry = entity.reminders->empty() ? nullptr
                                                 : entity.reminders->find(expiry_reminder);
  return expiry != nullptr && expiry->due_ms <= now().wall_ms;
}

bool wakeup_scheduler::holds_request(const activation& entity, bool is_paused) const {
  if (entity.mailbox.empty() || !entity.is_loaded)
    return false;
  if (is_expired(entity))
    return true;
  const auto& request = entity.mailbox.front();
  if (is_paused || request.allows_stale || request.wait.has_waited()
      || mutated(mutant::durable_request_overtakes_reminder))
    return false;
  for (const auto& reminder : *entity.reminders) {
    if (reminder.due_ms > std::min(request.arrived_wall_ms, now().wall_ms))
      break;
    if (!reminder.is_failing() && !reminder.is_expiry()
        && entity.stalled_reminders.count(reminder.reminder) == 0)
      return true;
  }
  return false;
}

std::uint64_t wakeup_scheduler::due_ms(const wakeup_state& wakeup, const delivery& reminder) const {
  return reminder.due_ms == 0 ? std::min(wakeup.started_wall_ms, now().wall_ms)
                              : clock_.due_ms(reminder);
}

/// Returns whether the reminder may have been due for the shard's previous owner. That is unknown
/// if its due time comes from a clock that was ahead.
bool wakeup_scheduler::is_inherited(const activation& entity, const delivery& reminder) const {
  if (reminder.is_held())
    return false;
  const auto owned_ms = now().steady_ms - entity.acquired_ms;
  return reminder.due_ms + owned_ms <= now().wall_ms + delivery_clock::step_ms_min
         || clock_.due_ms(reminder) != reminder.due_ms;
}

void wakeup_scheduler::collect_reminders(activation& entity) {
  auto& wakeup = *entity.wakeup;
  if (!entity.is_loaded || wakeup.inbox_read || !std::exchange(wakeup.awaits_load, false))
    return;
  entity.parked.wake(now().steady_ms);
  if (!put_withdrawals_first(wakeup))
    return;
  wakeup.has_reminders = true;
  const auto known = std::exchange(entity.late_revisions, {});
  const auto end = wakeup.deliveries.end();
  std::vector<task_position> messages;
  for (auto next = wakeup.deliveries.begin(); next != end; ++next)
    messages.push_back(next);
  auto next_due_ms = never;
  for (const auto& reminder : *entity.reminders) {
    const auto due = due_ms(wakeup, reminder);
    if (due > wakeup.started_wall_ms) {
      wakeup.is_complete &= !is_inherited(entity, reminder);
      next_due_ms = std::min(next_due_ms, due);
      continue;
    }
    bool follows_next_page = false;
    if (wakeup.partial_page && reminder.due_ms != 0) {
      const auto late = entity.late_revisions[due] = late_revision(messages, due,
                                                                   wakeup.partial_page, known);
      follows_next_page = id_in(messages.back()->inbox_key) < message_id(late, 0, 0);
    }
    auto& added = add_delivery(wakeup, follows_next_page ? end : after_timely(messages, due, end),
                               task::source::reminder, reminder);
    added.is_inherited = is_inherited(entity, reminder);
    added.follows_next_page = follows_next_page;
  }
  // The reminder that has become due during the reads precedes the later messages.
  if (const auto late = after_timely(messages, next_due_ms, end);
      next_due_ms < now().wall_ms && late != end) {
    wakeup.deliveries.erase(late, end);
    wakeup.tasks = wakeup.deliveries.size();
    wakeup.is_complete = false;
    read_inbox_by(wakeup, now().steady_ms);
  }
}

void wakeup_scheduler::add_timeout(activation& entity, const delivery& reminder) {
  auto& wakeup = *entity.wakeup;
  const auto due = due_ms(wakeup, reminder);
  if (!wakeup.has_reminders || due > wakeup.started_wall_ms) {
    wakeup.is_complete &= !is_inherited(entity, reminder);
    return;
  }
  auto position = wakeup.deliveries.end();
  // Unless it precedes a reminder that needn't wait, the timeout waits for the inbox's next page.
  bool follows_next_page = static_cast<bool>(wakeup.partial_page);
  for (; position != wakeup.deliveries.begin(); --position) {
    const auto& previous = *std::prev(position);
    const bool is_reminder = previous.origin == task::source::reminder;
    if (is_reminder ? previous.content.due_ms <= reminder.due_ms : previous.sent_ms <= due)
      break;
    follows_next_page &= !is_reminder || previous.follows_next_page;
  }
  auto& added = add_delivery(wakeup, position, task::source::reminder, reminder);
  added.is_inherited = is_inherited(entity, reminder);
  added.follows_next_page = follows_next_page;
}

/// Keeps an entity with a failing reminder among the backlogs, which health reports.
void wakeup_scheduler::schedule_failing_reminders(activation& entity) const {
  auto& wakeup = *entity.wakeup;
  if (!entity.is_loaded || !entity.reminders->has_failing()) {
    if (wakeup.holds_expiry)
      wakeup.retry_ms = now().steady_ms;
    return;
  }
  wakeup.has_backlog = true;
  wakeup.is_stalled |= wakeup.holds_expiry;
  for (const auto& reminder : *entity.reminders)
    if (reminder.is_failing() && wakeup.postponed_reminders.count(reminder.reminder) == 0) {
      const auto delay_ms = std::max(clock_.due_ms(reminder), now().wall_ms) - now().wall_ms;
      wakeup.retry_ms = std::min(wakeup.retry_ms, now().steady_ms + delay_ms);
    }
}

bool wakeup_scheduler::end_if_done(activation& entity) {
  auto& wakeup = *entity.wakeup;
  if (wakeup.awaits_load || wakeup.inbox_read || wakeup.tasks > 0 || entity.load
      || entity.is_delivering || next_parked(entity) != nullptr)
    return false;
  if (const auto parked_ms = entity.is_loaded ? entity.parked.due_ms() : never;
      parked_ms != never) {
    const auto next_ms = std::max({parked_ms, entity.parked_retry_ms, now().steady_ms});
    agenda_.hint_deliveries(entity.location, next_ms, next_ms);
  }
  wakeup.is_complete &= entity.parked.first_due() == nullptr;
  schedule_failing_reminders(entity);
  auto reminder_ms = never;
  for (const auto& reminder : *entity.reminders)
    if (entity.is_loaded && wakeup.postponed_reminders.count(reminder.reminder) == 0)
      reminder_ms = std::min(reminder_ms, clock_.due_ms(reminder));
  // No time is in the past, so a busy entity queues after the entities that are already due.
  agenda_.set_reminder(entity.location, std::max(reminder_ms, now().wall_ms));
  if (const auto next_ms = std::min(wakeup.next_inbox_ms, wakeup.retry_ms); next_ms != never)
    agenda_.hint_deliveries(entity.location, std::max(next_ms, now().steady_ms),
                            wakeup.has_backlog ? wakeup.waiting_since_ms : now().steady_ms);
  guard_.end_wakeup(entity.location, wakeup.is_complete);
  active_.erase(entity.id);
  const bool has_failed = wakeup.is_for_request && wakeup.is_stalled
                          && (wakeup.holds_reminders || is_expired(entity));
  entity.wakeup.reset();
  return has_failed;
}

void wakeup_scheduler::on_inbox(activation& entity, const kv::range_reply& page) {
  auto& wakeup = *entity.wakeup;
  for (const auto& record : page.range.records) {
    auto& added = add_delivery(wakeup, wakeup.deliveries.end(), task::source::inbox,
                               read_delivery(record.value));
    // A time in the future comes from a wrong clock.
    if (const auto sent_ms = added.content.open().period_ms; sent_ms <= now().wall_ms)
      added.sent_ms = sent_ms;
    added.stored_at = record.create_revision;
    added.inbox_key = record.key;
    added.is_inherited = record.create_revision < entity.token;
  }
  if (page.range.has_more && !wakeup.deliveries.empty()) {
    wakeup.partial_page = page.store_revision;
    wakeup.has_backlog = true;
    read_inbox_by(wakeup, now().steady_ms);
  }
}

// -- delays ---------------------------------------------------------------------------------------

void wakeup_scheduler::block_inbox(activation& entity, std::uint64_t delay_ms) {
  entity.wakeup->is_inbox_blocked = entity.wakeup->has_backlog = entity.wakeup->is_stalled = true;
  entity.wakeup->is_complete = false;
  entity.wakeup->next_inbox_ms = now().steady_ms + delay_ms;
}

void wakeup_scheduler::postpone(activation& entity, const task& delayed, std::uint64_t delay_ms) {
  auto& wakeup = *entity.wakeup;
  // No question may run before its withdrawal.
  if (delayed.is_parked_question() || is_withdrawal(delayed.inbox_key)) {
    wakeup.holds_parked = true;
    entity.parked_retry_ms = now().steady_ms + delay_ms;
  }
  if (delayed.origin == task::source::inbox)
    return block_inbox(entity, delay_ms);
  wakeup.is_stalled = true;
  skip_reminder(entity, delayed.content, true);
  wakeup.retry_ms = std::min(wakeup.retry_ms, now().steady_ms + delay_ms);
}

void wakeup_scheduler::abort(activation& entity, std::uint64_t retry_ms) {
  auto& wakeup = *entity.wakeup;
  wakeup.tasks -= std::exchange(wakeup.deliveries, {}).size();
  wakeup.inbox_read = {};
  wakeup.holds_parked = wakeup.is_inbox_blocked = true;
  wakeup.awaits_load = wakeup.has_reminders = wakeup.is_complete = false;
  wakeup.has_backlog = true;
  wakeup.retry_ms = retry_ms;
}

// -- deliveries -----------------------------------------------------------------------------------

bool wakeup_scheduler::may_run_reminder(activation& entity, task& next) {
  auto& wakeup = *entity.wakeup;
  // An earlier handler may have changed the reminder.
  const auto* current = entity.reminders->find(next.content.reminder);
  if (current == nullptr)
    return false;
  if (current->due_ms != next.content.due_ms || clock_.due_ms(*current) > now().wall_ms) {
    wakeup.is_complete &= !is_inherited(entity, *current);
    return false;
  }
  next.content = *current;
  if (next.refusal || current->is_failing()) // It has had its turn before.
    return true;
  const bool awaits_failing = current->is_expiry() && entity.reminders->has_failing()
                              && !mutated(mutant::durable_expiry_overtakes_failure);
  const bool waits = wakeup.is_inbox_blocked
                       ? wakeup.holds_reminders || current->is_expiry() || current->is_timeout()
                       : next.follows_next_page;
  if (!waits && !awaits_failing)
    return true;
  wakeup.holds_expiry |= awaits_failing;
  skip_reminder(entity, *current, wakeup.is_inbox_blocked);
  return false;
}

bool wakeup_scheduler::may_run_message(activation& entity, const task& next) {
  if (next.refusal)
    return true;
  // A pause has ended during this wake-up. The next wake-up starts with the parked questions.
  if (entity.wakeup->holds_parked && !entity.wakeup->is_inbox_blocked
      && !is_withdrawal(next.inbox_key))
    block_inbox(entity, 0);
  if (const auto due = clock_.due_ms(next.content);
      due > now().wall_ms && !entity.wakeup->is_inbox_blocked) {
    const auto hinted_ms = entity.wakeup->partial_page ? never : entity.wakeup->next_inbox_ms;
    postpone(entity, next, due - now().wall_ms);
    read_inbox_by(*entity.wakeup, hinted_ms); // A new message may precede this one.
  }
  return !entity.wakeup->is_inbox_blocked;
}

bool wakeup_scheduler::has_delivery(activation& entity, bool is_paused) {
  if (!entity.wakeup || entity.wakeup->awaits_load || (is_paused && !entity.wakeup->is_for_request))
    return false;
  entity.wakeup->holds_parked |= is_paused;
  for (auto& waiting = entity.wakeup->deliveries;; waiting.pop_front(), --entity.wakeup->tasks) {
    offer_parked(entity);
    if (waiting.empty())
      break;
    auto& next = waiting.front();
    if (is_paused && !next.content.is_expiry()) {
      entity.wakeup->is_stalled = true;
      abort(entity, now().steady_ms);
      break;
    }
    const bool may_run = next.origin == task::source::reminder ? may_run_reminder(entity, next)
                         : next.is_parked_question()           ? may_run_parked(entity, next)
                                                               : may_run_message(entity, next);
    if (!may_run)
      continue;
    const auto verdict = next.refusal ? crash_guard::verdict::run : admit(entity);
    if (verdict != crash_guard::verdict::postpone)
      return verdict != crash_guard::verdict::wait;
    postpone(entity, next, store_retry_ms_);
  }
  return false;
}

crash_guard::verdict wakeup_scheduler::admit(activation& entity) {
  const auto& next = entity.wakeup->deliveries.front();
  const bool may_crash = needs_handler(entity, next) && (has_hooks_ || !next.content.is_expiry());
  const auto verdict = guard_.admit(entity.location, next, may_crash);
  if (verdict == crash_guard::verdict::wait)
    awaiting_guard_.insert(entity.id);
  return verdict;
}

} // namespace quorate::durable
