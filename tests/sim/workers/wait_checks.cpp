#include "tests/sim/workers/wait_checks.hpp"

#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sim {

bool process_wait_checks::is_behind(const waiter_key& key, const std::string& state) const {
  const auto& later = waiters_.at(key);
  return later.is_in_line && std::ranges::any_of(waiters_, [&](const auto& entry) {
           const auto& [other_key, other] = entry;
           return other.is_in_line && other.entity == later.entity && other.token == later.token
                  && static_cast<bool>(other_key.first) == static_cast<bool>(key.first)
                  && other.since_ms <= later.since_ms && other.seen_state == state;
         });
}

void process_wait_checks::on_call(const durable::invocation& input, const call_facts& facts) {
  const auto command = command_in(input);
  const waiter_key key{input.call, input.call ? 0 : command};
  auto& current = waiters_[key];
  const bool has_waited = current.seen_state && current.token == input.token;
  require(!current.has_left, "a caller that has left takes nothing", command);
  require(!current.is_denied, "no request runs after an error that denies its effect", command);
  require(!current.is_overtaken_by_new_request, "no wake-up of a request is lost", command);
  if (has_waited && !is_disturbed_) {
    require(!current.is_overtaken, "no waiter is overtaken", command);
    require(!current.is_erased, "an erasure ends every wait", command);
  }
  std::string state{input.state.view()};
  for (const auto& [permit, holder] : permits_in(input))
    state += permit;
  // A repetition may have had its turn without a handler call, and then have been rolled back.
  const bool is_new_request = input.call && input.idempotency_key.empty() && !current.has_run;
  for (auto& [other_key, other] : waiters_) {
    if (other.entity != input.key || other.token != input.token || !other.seen_state
        || other_key == key || !facts.is_owner)
      continue;
    const bool is_request = static_cast<bool>(other_key.first);
    const bool has_missed_state = *other.seen_state != state && !other.is_erased;
    other.is_erased |= facts.erases && is_request; // `key_absent` needs no handler.
    if (!has_missed_state || is_behind(other_key, state))
      continue;
    other.is_overtaken |= (!has_waited || other.since_ms < facts.since_ms)
                          && (input.call || !is_request || !facts.may_be_expired);
    // An entity without a state may have been removed unnoticed.
    other.is_overtaken_by_new_request |= is_new_request && is_request && !other.has_key
                                         && other_key < key && !input.state.empty();
  }
  current = {input.key,
             input.token,
             facts.since_ms,
             facts.waits ? std::optional{state} : std::nullopt,
             true,
             !input.idempotency_key.empty(),
             facts.waits_in_line};
  if (!input.call && !facts.waits)
    waiters_.erase(key);
}

void question_wait_checks::on_key(const std::string& key, std::string_view value,
                                  revision written) {
  const auto receiver = keys_.entity_of(durable::folder::inbox, key);
  if (receiver && durable::is_erasure_notice(key)) {
    if (value.empty())
      notices_.erase(*receiver);
    else
      notices_.insert(*receiver);
  } else if (value.empty()) {
    parked_.erase(key);
  } else if (receiver) {
    on_message(key, durable::read_record<durable::delivery>(value).value().open(), written);
  } else if (const auto question = sharding::parse_decimal(durable::id_in(key));
             question && keys_.entity_of(durable::folder::open, key)
             && durable::read_question(value).value().is_closed) {
    closed_.insert(*question);
  }
}

void question_wait_checks::on_message(const std::string& key, const kv::envelope& content,
                                      revision written) {
  if (content.kind == kv::envelope_kind::withdrawal) {
    withdrawn_ids_.emplace(content.content.view());
    return situations_.hit(situation::durable_question_withdrawn);
  }
  const auto command = command_in(content);
  stored_at_.emplace(command, written);
  parked_at_.erase(command);
  if (content.content.view().find("was erased") != std::string_view::npos)
    situations_.hit(situation::durable_question_erased);
  if (!durable::is_parked(key))
    return;
  parked_.emplace(key, parked_question{command});
  parked_at_.emplace(command, written);
}

void question_wait_checks::on_call(const durable_call& call, revision written) {
  using action = durable_command::action;
  const auto& command = history_.commands[call.command];
  if (command.is_delivery() && command.reminder.empty() && !command.has_waited)
    delivered_.insert(call.command);
  if (const auto parked = parked_at_.find(call.command); parked != parked_at_.end())
    require(erased_at_[command.entity] <= parked->second, "an erasure ends every wait",
            call.command);
  if (call.effect == action::send && history_.commands[call.created].is_question)
    asked_[command.entity].push_back(call.created);
  if (call.effect != action::erase)
    return;
  on_asker_erased(command.entity);
  if (call.had_state)
    erased_at_[command.entity] = written;
}

void question_wait_checks::on_asker_erased(const std::string& entity) {
  for (const auto question : std::exchange(asked_[entity], {}))
    orphans_.insert(question);
}

void question_wait_checks::end_revision(const std::map<std::string, std::string>& journals,
                                        revision written) {
  for (auto& [key, question] : parked_) {
    const auto& command = history_.commands[question.command];
    for (const auto message : delivered_)
      require(history_.commands[message].entity != command.entity || !question.ready_at
                || stored_at_.at(message) <= question.ready_at,
              "no wake-up of a question is lost", question.command, "before", message);
    const auto journal = journals.find(command.entity);
    if (!question.ready_at && journal != journals.end() && !is_pool(command.entity)
        && call_count_of(journal->second) >= command.awaited_calls)
      question.ready_at = written;
    require(closed_.count(question.command)
              == withdrawn_ids_.count(std::string{durable::unparked_id(key)}),
            "a parked question is withdrawn exactly if it is closed", question.command);
    if (orphans_.count(question.command) == 0)
      continue;
    situations_.hit(situation::durable_asker_erased);
    require(closed_.count(question.command) + notices_.count(command.sender) != 0,
            "no waiter outlives its asker", question.command);
  }
  delivered_.clear();
}

} // namespace quorate::sim
