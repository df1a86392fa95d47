#include "tests/sim/workers/delivery_checks.hpp"

#include "runtime/durable/activation.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sim {

// -- the store ------------------------------------------------------------------------------------

void delivery_checks::on_record(durable::folder kind, const std::string& key,
                                std::string_view value) {
  if (const auto previous = commands_by_key_.extract(key))
    for (const auto command : previous.mapped()) {
      --(kind == durable::folder::dead ? stored_[command].letters : stored_[command].queued);
      changed_.insert(command);
    }
  if (value.empty())
    return;
  if (durable::is_withdrawal(key) || durable::is_erasure_notice(key))
    return require(kind != durable::folder::dead,
                   "an erasure notice or a withdrawal is never dead-lettered", key);
  if (kind != durable::folder::reminders)
    return add_copy(kind, key, durable::read_record<durable::delivery>(value).value());
  const auto list = durable::read_entity_record(value).value().reminders;
  for (const auto& each : list)
    add_copy(kind, key, each);
}

void delivery_checks::add_copy(durable::folder kind, const std::string& key,
                               const durable::delivery& copy) {
  const auto content = copy.open();
  const auto command = command_in(content);
  if (const auto code = static_cast<errc>(content.code);
      code == errc::overloaded || code == errc::key_absent)
    dismissed_.insert(history_.commands.at(command).question);
  if (static_cast<errc>(content.code) == errc::overloaded)
    situations_.hit(situation::durable_waiter_refused);
  commands_by_key_[key].push_back(command);
  changed_.insert(command);
  auto& stored = stored_[command];
  const bool is_blamed = copy.cause.find("crashed") != std::string::npos;
  require(copy.attempts <= history_.commands.at(command).runs + (is_blamed ? 1 : 0),
          "only a handler that knows the types uses up attempts", command);
  if (kind == durable::folder::dead) {
    ++stored.letters;
    stored.is_blamed_for_crashes = is_blamed;
    return;
  }
  ++stored.queued;
  stored.is_failing = copy.is_failing();
  if (!std::exchange(stored.is_held, copy.is_held()) && copy.is_held())
    newly_held_.insert(command);
  durable::task queued;
  queued.origin = kind == durable::folder::inbox ? durable::task::source::inbox
                                                 : durable::task::source::reminder;
  queued.content = copy;
  queued.inbox_key = key;
  stored.hash = queued.delivery_hash();
}

void delivery_checks::on_question(std::size_t question, bool is_deferred) {
  if (!history_.commands.at(question).has_timeout
      || std::exchange(stored_[question + 2].is_deferred, is_deferred) == is_deferred)
    return;
  changed_.insert(question + 2);
  situations_.hit(situation::durable_timeout_deferred);
}

void delivery_checks::on_removed(const std::string& entity) {
  for (const auto command : waiting_)
    if (history_.commands[command].entity == entity && stored_[command].is_deferred)
      changed_.insert(command);
}

// -- handler calls --------------------------------------------------------------------------------

void delivery_checks::on_call(const durable_call& call) {
  using action = durable_command::action;
  const auto& command = history_.commands[call.command];
  if (command.is_delivery())
    deliver(call.command);
  else if (const auto expiry = last_expiries_[command.entity]; waiting_.count(expiry) != 0)
    require(call.wall_ms < history_.commands[expiry].due_ms, "an expired state is never served",
            call.command);
  for (const auto message : call.timely_messages)
    if (waiting_.count(message) != 0)
      timely_.insert(message);
  if (command.reminder == durable::expiry_reminder)
    expire(command.entity);
  else if (call.effect == action::erase || !call.reminder.empty())
    cancel(command.entity, call.reminder);
  for (const auto question : {command.question, call.cancelled_question})
    if (question != 0 && !(question == command.question && call.is_late))
      cancel(command.entity, timeout_reminder_of(question));
  if (command.question != 0 && call.is_late && history_.commands[command.question].has_timeout)
    settled_timeouts_.insert(command.question + 2);
  if (call.effect != action::send && call.effect != action::remind)
    return;
  expect(call.created);
  if (call.reminder == durable::expiry_reminder)
    last_expiries_[command.entity] = call.created;
  if (history_.commands[call.created].is_question)
    unanswered_.insert(call.created);
  if (history_.commands[call.created].has_timeout)
    expect(call.created + 2);
}

void delivery_checks::expect(std::size_t command) {
  waiting_.insert(command);
  changed_.insert(command);
  stored_[command].last_event = "created";
}

/// A question gets its reply when it first leaves its inbox, for whatever reason.
void delivery_checks::expect_replies() {
  for (const auto command : changed_)
    if (stored_[command].queued == 0 && unanswered_.erase(command) == 1) {
      require(stored_[command + 1].queued == 1, "every question gets an outcome", command);
      expect(command + 1);
    }
}

void delivery_checks::deliver(std::size_t command) {
  require(waiting_.erase(command) == 1, "only a committed and uncancelled delivery arrives, once",
          command, stored_[command].last_event);
  stored_[command].last_event = "delivered";
  require(overtaken_.count(command) == 0, "messages between two entities keep their order",
          command);
  require(timely_.count(command) == 0, "no timer overtakes a timely message", command);
  changed_.insert(command);
  if (history_.commands[command].reminder == durable::expiry_reminder)
    situations_.hit(situation::durable_entity_expired); // A request may cause that in a pause.
  else
    delivered_.insert(command);
  if (stored_[command].was_dead_lettered)
    situations_.hit(situation::durable_retry_delivered);
  const auto& message = history_.commands[command];
  if (message.kind != durable_command::action::receive)
    return;
  // A parked question may have left the inbox before an operator retried an earlier dead letter.
  for (auto next = waiting_.begin(); next != waiting_.end() && *next < command; ++next)
    if (const auto& earlier = history_.commands[*next];
        earlier.kind == message.kind && !earlier.has_waited && earlier.sender == message.sender
        && earlier.entity == message.entity && !(message.has_waited && was_dead_lettered(*next)))
      overtaken_.insert(*next);
}

/// Cancels the entity's reminders, except those that the same revision has dead-lettered.
void delivery_checks::expire(const std::string& entity) {
  for (const auto index : std::set{waiting_})
    if (const auto& command = history_.commands[index];
        command.entity == entity && !command.reminder.empty() && stored_[index].letters == 0) {
      require(!stored_[index].is_failing, "no expiry deletes a failing reminder", index);
      stored_[index].last_event = "expired";
      changed_.insert(index);
      waiting_.erase(index);
    }
}

/// An empty `reminder` stands for all reminders.
void delivery_checks::cancel(const std::string& entity, const std::string& reminder) {
  for (auto* commands : {&waiting_, &dead_})
    for (auto next = commands->begin(); next != commands->end();) {
      const auto& command = history_.commands[*next];
      const bool matches = reminder.empty() ? !command.reminder.empty()
                                            : command.reminder == reminder;
      if (!matches || command.entity != entity) {
        ++next;
        continue;
      }
      if (commands == &dead_)
        situations_.hit(situation::durable_dead_letter_cancelled);
      changed_.insert(*next);
      stored_[*next].last_event = reminder.empty() ? "erased" : "cancelled";
      next = commands->erase(next);
    }
}

// -- revisions ------------------------------------------------------------------------------------

void delivery_checks::on_dead_letter(std::size_t command) {
  auto& stored = stored_[command];
  const auto& failed = history_.commands[command];
  require(has_attempt_limit_ || failed.was_rejected
            || (stored.is_blamed_for_crashes
                && failed.reminder.starts_with(durable::timeout_reminder_prefix)),
          "only an operator or the service's limit ends a failing delivery", command);
  dead_.insert(command);
  stored.was_dead_lettered = true;
  stored.last_event = "dead-lettered";
}

/// An operator may retry a dead letter, and remove any delivery.
void delivery_checks::follow_edit(std::size_t command) {
  const auto& stored = stored_[command];
  if (stored.queued > 0 && dead_.erase(command) == 1)
    waiting_.insert(command);
  else if (stored.queued + stored.letters == 0
           && waiting_.erase(command) + dead_.erase(command) > 0)
    situations_.hit(situation::durable_delivery_removed);
}

std::vector<delivery_checks::dead_letter> delivery_checks::end_revision(bool is_edit,
                                                                        bool is_paused,
                                                                        std::uint64_t now_ms) {
  expect_replies();
  std::vector<dead_letter> out;
  for (const auto command : std::exchange(changed_, {})) {
    auto& stored = stored_[command];
    stored.stored_by_ms = std::min(stored.stored_by_ms, now_ms);
    if (is_edit) {
      follow_edit(command);
      stored.last_event = "edited";
    } else if (stored.letters > 0 && waiting_.erase(command) == 1) {
      on_dead_letter(command);
      out.push_back({command, stored.is_blamed_for_crashes});
    } else if (stored.queued == 0 && history_.commands[command].has_waited
               && dismissed_.count(command) != 0) {
      waiting_.erase(command);
    } else if (stored.queued + stored.letters == 0 && settled_timeouts_.count(command) != 0) {
      waiting_.erase(command);
      dead_.erase(command);
    }
    const auto queued = stored.is_deferred ? 0 : static_cast<int>(waiting_.count(command));
    const auto letters = static_cast<int>(dead_.count(command));
    require(stored.queued <= queued, "a handled, cancelled or removed delivery never returns",
            command, stored.last_event);
    require(stored.letters <= letters, "a cancelled or handled delivery has no dead letter",
            command, stored.last_event);
    require(stored.queued == queued && stored.letters == letters, "no delivery is lost", command);
  }
  for (const auto command : std::exchange(newly_held_, {}))
    out.push_back({command, true});
  for (const auto command : overtaken_)
    require(waiting_.count(command) == 0, "messages between two entities keep their order",
            command);
  for (const auto command : std::exchange(timely_, {}))
    require(waiting_.count(command) == 0, "no timer overtakes a timely message", command);
  require(!is_paused || (delivered_.empty() && out.empty()), "a paused set delivers nothing");
  overtaken_.clear();
  dismissed_.clear();
  settled_timeouts_.clear();
  delivered_.clear();
  return out;
}

// -- state ----------------------------------------------------------------------------------------

std::vector<std::size_t> delivery_checks::messages_stored_before(const std::string& entity,
                                                                 std::uint64_t time_ms) const {
  std::vector<std::size_t> out;
  for (const auto index : waiting_)
    if (const auto& command = history_.commands[index];
        command.entity == entity && command.reminder.empty() && !command.has_waited
        && stored_.at(index).stored_by_ms < time_ms && !was_dead_lettered(index))
      out.push_back(index);
  return out;
}

bool delivery_checks::has_waiting_messages() const {
  return std::any_of(waiting_.begin(), waiting_.end(),
                     [this](std::size_t x) { return history_.commands[x].reminder.empty(); });
}

bool delivery_checks::has_held_deliveries() const {
  return std::any_of(waiting_.begin(), waiting_.end(),
                     [this](std::size_t x) { return stored_.at(x).is_held; });
}

bool delivery_checks::was_dead_lettered(std::size_t command) const {
  const auto found = stored_.find(command);
  return found != stored_.end() && found->second.was_dead_lettered;
}

std::optional<std::size_t> delivery_checks::find(const durable::suspect& listed) const {
  for (const auto command : waiting_)
    if (history_.commands[command].entity == listed.entity
        && stored_.at(command).hash == listed.delivery_hash)
      return command;
  return std::nullopt;
}

} // namespace quorate::sim
