#include "tests/sim/workers/durable_handler.hpp"

#include "runtime/base/text/hex.hpp"
#include "runtime/durable/index_entries.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <array>

namespace quorate::sim {

namespace {

constexpr std::array row_tables{"t", "t/u"};

/// Returns whether the counts and a scan of each table match the model.
bool has_rows(const durable::row_overlay& rows, const std::map<std::string, std::string>& model,
              bool is_descending) {
  using direction = durable::row_overlay::direction;
  std::map<std::string, std::string> seen;
  for (const auto* table : row_tables) {
    const auto prefix = durable::table_prefix(table);
    const auto count_before = seen.size();
    auto rest = kv::prefix_range(prefix);
    while (const auto* row = rows.first_in(rest, is_descending ? direction::descending
                                                               : direction::ascending)) {
      seen.emplace(row->first, row->second.view());
      rest = is_descending ? kv::key_range{rest.from, row->first}
                           : kv::key_range{row->first + '\0', rest.to};
    }
    if (rows.count(prefix) != seen.size() - count_before)
      return false;
  }
  return seen == model;
}

bool takes_permit(const durable::invocation& input, const durable_command& command) {
  return command.kind == durable_command::action::acquire
         || input.envelope.kind == kv::envelope_kind::question;
}

bool is_condition_met(const durable::invocation& input, const durable_command& command) {
  if (!is_pool(input.key))
    return call_count_of(input.state.view()) >= command.awaited_calls;
  return !takes_permit(input, command) || permits_in(input).size() < permit_count_of(input.key);
}

} // namespace

std::optional<durable::handler_result> durable_handler::handle(const durable::invocation& input) {
  using action = durable_command::action;
  auto& history = checks_.history;
  const auto index = command_in(input);
  const auto command = history.commands.at(index);
  require(command.entity == input.key, "a message reaches its own entity", index);
  if (command.kind == action::fire)
    check_due(input, index);
  if (!knows_types(input, command)) {
    world_.situations().hit(situation::durable_unknown_type);
    return durable::handler_result{make_error(errc::malformed),
                                   durable::failure_kind::unknown_type};
  }
  ++history.commands[index].runs;
  if (auto waiting = wait(input, index))
    return waiting;
  if (command.is_poison)
    return std::nullopt;
  durable::handler_result out;
  out.reply = input.state;
  out.passivates = rng_.chance(5);
  if (command.kind == action::read)
    return out;
  auto call = start_call(input, index);
  perform(input, call, out);
  const std::string journal{input.state.view()};
  if (is_pool(input.key)) {
    change_permits(input, call, out);
  } else {
    change_rows(input, call, out);
    out.state = out.reply = journal + std::to_string(history.calls.size()) + ' ';
    defer_or_answer(input, call, out);
    change_index_key(input, call, out);
  }
  if (command.is_delivery())
    out.reply = {};
  history.calls.push_back(std::move(call));
  if (command.kind == action::fail)
    out.failure = {errc::precondition_failed, journal};
  else if (command.is_delivery() && command.reminder != durable::expiry_reminder)
    draw_failure(input, history.commands[index], out);
  return out;
}

void durable_handler::draw_failure(const durable::invocation& input, durable_command& delivery,
                                   durable::handler_result& out) {
  const bool has_bug = !is_quiescing_ && delivery.runs <= delivery.failing_runs;
  if (!has_bug && !rng_.chance(workload_.fail_percent))
    return;
  out.failure = {errc::precondition_failed, std::string{input.state.view()}};
  if (has_bug || !rng_.chance(20))
    return;
  delivery.was_rejected = true;
  // The model doesn't follow a refusal that ends its question.
  const bool is_final = input.envelope.kind == kv::envelope_kind::question
                        || (input.questions.answered
                            && !input.questions.answered->reply_id.empty());
  if (!is_final && delivery.runs % 2 == 1)
    out.failure.code = errc::refused;
  else
    out.kind = durable::failure_kind::permanent;
}

/// The deferred reply's tag and key are the index of the request.
void durable_handler::defer_or_answer(const durable::invocation& input, durable_call& call,
                                      durable::handler_result& out) {
  if (input.call && !out.questions.empty() && rng_.chance(workload_.deferral_percent)) {
    const auto request = std::to_string(call.command);
    out.defers = std::make_shared<durable::deferred_reply>(request, request);
    call.defers = true;
  } else if (const auto& awaited = input.questions.deferred) {
    call.deferred = sharding::parse_decimal(awaited->tag);
    call.answers = rng_.chance(out.questions.empty() ? 85 : 30);
    if (call.answers)
      out.deferred_outcome.emplace(out.reply);
  }
}

void durable_handler::change_index_key(const durable::invocation& input, durable_call& call,
                                       durable::handler_result& out) {
  if (!workload_.has_index)
    return;
  const auto& previous = last_call_in(checks_.history, input.state.view()).index_key;
  call.index_key = out.erases ? "" : rng_.chance(60) ? previous : std::string(rng_.below(3), 'k');
  if (durable::needs_index_update(previous, call.index_key))
    out.messages.push_back(
      {workload_.engine.set, 'x' + durable::index_partition_of(input.key), '=' + call.index_key});
}

durable_call durable_handler::start_call(const durable::invocation& input, std::size_t index) {
  using action = durable_command::action;
  const auto& command = checks_.history.commands[index];
  const bool is_expiry = command.reminder == durable::expiry_reminder;
  durable_call call{index, input.token, command.kind};
  if (is_expiry)
    call.effect = action::erase;
  else if (command.is_delivery())
    call.effect = is_quiescing_ || rng_.chance(80)
                    ? action::write
                    : static_cast<action>(rng_.between(static_cast<std::uint64_t>(action::send),
                                                       static_cast<std::uint64_t>(action::erase)));
  if (input.questions.deferred != nullptr && !is_quiescing_ && rng_.chance(20))
    call.effect = action::send;
  if (is_pool(input.key) && call.effect == action::send)
    call.effect = action::release;
  call.needs_new_release = draws_new_type();
  call.wall_ms = input.wall_ms;
  call.had_state = !input.state.empty() || !permits_in(input).empty();
  call.is_late = input.questions.is_late;
  call.open_questions = input.questions.open_count;
  if ((is_expiry || input.questions.is_timeout) && workload_.clock_step_pause_ms_max == 0
      && !checks_.deliveries.was_dead_lettered(index))
    call.timely_messages = checks_.deliveries.messages_stored_before(
      input.key, command.delay_ends_ms - std::min(command.delay_ends_ms, wall_skew_ms_max));
  return call;
}

bool durable_handler::knows_types(const durable::invocation& input,
                                  const durable_command& command) const {
  return !is_old_release_
         || !(command.needs_new_release
              || last_call_in(checks_.history, input.state.view()).needs_new_release);
}

void durable_handler::draw_wait(durable_command& command) {
  if (is_pool(command.entity)
        ? !command.is_question && command.kind != durable_command::action::acquire
        : workload_.wait_percent == 0 || !rng_.chance(workload_.wait_percent))
    return;
  command.awaited_calls = checks_.committed_call_count(command.entity)
                          + rng_.between(1, command.is_question ? 20 : 4);
  if (command.is_question || rng_.chance(30))
    command.wait_ends_ms = world_.now() / 1'000 + rng_.between(1, rng_.chance(30) ? 300 : 8'000);
}

std::optional<durable::handler_result> durable_handler::wait(const durable::invocation& input,
                                                             std::size_t index) {
  auto& command = checks_.history.commands[index];
  const auto now_ms = world_.now() / 1'000;
  // A retried dead letter is no question any more.
  const bool may_wait = input.call || input.envelope.kind == kv::envelope_kind::question;
  if (!may_wait || is_condition_met(input, command)
      || (command.wait_ends_ms != 0 && now_ms >= command.wait_ends_ms)) {
    if (command.has_waited)
      world_.situations().hit(input.call ? situation::durable_request_woken
                                         : situation::durable_question_woken);
    return std::nullopt;
  }
  command.has_waited = true;
  durable::handler_result out{make_error(errc::not_ready)};
  if (command.wait_ends_ms != 0)
    out.wait_delay_ms = command.wait_ends_ms - now_ms;
  if (is_pool(input.key) && index % 4 != 0)
    out.line = "permit";
  return out;
}

/// Makes the same changes through a `row_overlay`, and in the model.
void durable_handler::change_rows(const durable::invocation& input, durable_call& call,
                                  durable::handler_result& out) {
  if (workload_.row_percent == 0)
    return;
  call.rows = last_call_in(checks_.history, input.state.view()).rows;
  durable::row_overlay rows{input.rows};
  call.has_seen_its_rows = has_rows(rows, call.rows, rng_.chance(50));
  if (out.erases) {
    rows.reset();
    call.rows.clear();
  }
  for (auto left = rng_.chance(workload_.row_percent) ? rng_.between(1, 6) : 0; left > 0; --left) {
    const auto table = durable::table_prefix(row_tables[rng_.below(row_tables.size())]);
    const auto draw_key = [&] { return table + static_cast<char>('a' + rng_.below(12)); };
    const auto key = draw_key();
    if (rng_.chance(80)) {
      rows.put(key, call.rows[key] = std::to_string(checks_.history.calls.size()));
      continue;
    }
    const auto keys = rng_.chance(50) ? kv::single_key(key) : kv::key_range{key, draw_key()};
    const auto [first, end] = kv::find_range(call.rows, keys);
    call.has_seen_its_rows &= rows.erase(keys)
                              == static_cast<std::size_t>(std::distance(first, end));
    call.rows.erase(first, end);
  }
  call.has_seen_its_rows &= has_rows(rows, call.rows, rng_.chance(50));
  out.rows = std::move(rows).take_changes();
}

/// A caller whose wait has lasted too long takes no permit.
void durable_handler::change_permits(const durable::invocation& input, durable_call& call,
                                     durable::handler_result& out) {
  const auto index = std::to_string(checks_.history.calls.size());
  call.rows = call.seen_permits = permits_in(input);
  durable::row_overlay rows{input.rows};
  if (out.erases) {
    call.rows.clear();
  } else if (call.effect == durable_command::action::release && !call.rows.empty()) {
    rows.erase(kv::single_key(call.rows.extract(call.rows.begin()).key()));
  } else if (takes_permit(input, checks_.history.commands[call.command])
             && call.rows.size() < permit_count_of(input.key)) {
    const auto key = durable::table_prefix("permits") + index;
    rows.put(key, call.rows[key] = std::to_string(call.command));
  }
  out.rows = std::move(rows).take_changes();
  const auto journal_key = durable::set_keys{workload_.engine.set}.prefix()
                           + std::string{pool_journal_folder}
                           + base::fixed_hex(checks_.history.calls.size(), 8);
  out.jobs.push_back({{}, {txns::put(journal_key, index)}, {}});
}

/// Checks only the first attempt, because a retry has its own due time.
void durable_handler::check_due(const durable::invocation& input, std::size_t index) {
  const auto& reminder = checks_.history.commands[index];
  checks_.check_log();
  if (reminder.runs > 0 || checks_.deliveries.was_dead_lettered(index)
      || input.wall_ms >= reminder.due_ms)
    return;
  // A revoked host may load a due time from its successor's clock. Its commit is fenced.
  if (!checks_.is_owner(checks_.shard_of(input.key), input.token))
    return;
  require(world_.now() / 1'000 >= reminder.delay_ends_ms, "no reminder fires early", index);
  world_.situations().hit(situation::durable_reminder_by_delay);
}

void durable_handler::perform(const durable::invocation& input, durable_call& call,
                              durable::handler_result& out) {
  using action = durable_command::action;
  call.created = checks_.history.commands.size();
  out.erases = call.effect == action::erase;
  if (call.effect == action::send) {
    const auto receiver = workload_.draw_entity(rng_);
    out.messages.push_back(
      {workload_.engine.set, receiver, create({action::receive, receiver, input.key})});
    if (workload_.question_percent > 0 && rng_.chance(workload_.question_percent))
      ask(input, call, out);
  } else if (const auto& names = input.questions.names; call.effect == action::cancel_reminder
                                                        && names != nullptr && !names->empty()
                                                        && rng_.chance(50)) {
    out.cancelled_questions.push_back(names->rbegin()->second);
    call.cancelled_question = sharding::parse_decimal(names->rbegin()->second).value();
  } else if (call.effect == action::cancel_reminder) {
    call.reminder = "r" + std::to_string(rng_.below(3));
    out.reminders.push_back(durable::reminder_cancellation(call.reminder));
  } else if (call.effect == action::remind) {
    call.reminder = "r" + std::to_string(rng_.chance(70) ? rng_.below(3) : call.created);
    if (workload_.expiry_percent > 0 && rng_.chance(workload_.expiry_percent))
      call.reminder = durable::expiry_reminder;
    const auto delay_ms = rng_.below(rng_.chance(50) ? 50 : workload_.reminder_delay_ms_max);
    const auto due_ms = input.wall_ms + delay_ms;
    out.reminders.push_back(durable::reminder_after(
      call.reminder, input.wall_ms, delay_ms,
      create(
        {action::fire, input.key, {}, call.reminder, due_ms, world_.now() / 1'000 + delay_ms})));
  }
}

/// Turns the call's message into a question.
void durable_handler::ask(const durable::invocation& input, const durable_call& call,
                          durable::handler_result& out) {
  using action = durable_command::action;
  auto& commands = checks_.history.commands;
  auto& sent = out.messages.back();
  const auto id = std::to_string(call.created);
  sent.question_tag = sent.question_id = id;
  const bool is_named = rng_.chance(70);
  commands.back().is_question = true;
  draw_wait(commands.back());
  const bool has_timeout = commands.back().has_timeout = is_named && rng_.chance(70);
  out.questions.push_back({id, {sent.set, sent.key, id, false, true, is_named ? id : ""}});
  commands.push_back({action::reply, input.key, sent.key});
  commands.back().question = call.created;
  if (!has_timeout)
    return;
  const auto delay_ms = rng_.below(rng_.chance(50) ? 50 : 3'000);
  const auto due_ms = out.questions.back().record.timeout_ms = input.wall_ms + delay_ms;
  commands.push_back({action::fire,
                      input.key,
                      {},
                      timeout_reminder_of(call.created),
                      due_ms,
                      world_.now() / 1'000 + delay_ms});
  commands.back().question = call.created;
}

/// Adds a reminder or message to the history, and returns its bytes.
std::string durable_handler::create(durable_command delivery) {
  auto& commands = checks_.history.commands;
  delivery.needs_new_release = draws_new_type();
  delivery.is_poison = draws_poison() && delivery.reminder != durable::expiry_reminder;
  if (workload_.buggy_percent != 0 && rng_.chance(workload_.buggy_percent))
    delivery.failing_runs = static_cast<std::uint32_t>(rng_.between(11, 40));
  commands.push_back(std::move(delivery));
  return std::to_string(commands.size() - 1)
         + std::string(rng_.below(workload_.padding_bytes_max + 1), ' ');
}

bool durable_handler::draws_new_type() {
  return !is_old_release_ && rng_.chance(workload_.new_type_percent);
}

bool durable_handler::draws_poison() {
  const auto& commands = checks_.history.commands;
  return workload_.poison_max > 0 && rng_.chance(8)
         && static_cast<std::uint64_t>(std::count_if(commands.begin(), commands.end(),
                                                     [](const auto& x) { return x.is_poison; }))
              < workload_.poison_max;
}

} // namespace quorate::sim
