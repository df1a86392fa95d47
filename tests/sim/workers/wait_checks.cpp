#include "tests/sim/workers/wait_checks.hpp"

#include "tests/sim/checks/violation.hpp"

#include <utility>

namespace quorate::sim {

void request_wait_checks::on_call(const durable::invocation& input, bool waits, bool is_owner) {
  // A repetition may have had its turn without a handler call, and then have been rolled back.
  const bool is_new_request = is_owner && input.call && input.idempotency_key.empty()
                              && requests_.count(input.call) == 0;
  for (auto& [call, earlier] : requests_) {
    if (earlier.entity != input.key || !earlier.seen_state)
      continue;
    if (input.state.empty() && !earlier.seen_state->empty()) // `key_absent` needs no handler.
      earlier.seen_state.reset();
    else if (is_new_request && call < input.call && *earlier.seen_state != input.state.view())
      earlier.is_overtaken = true;
  }
  if (!input.call)
    return;
  auto& current = requests_[input.call];
  require(!current.is_overtaken, "no wake-up of a request is lost", command_in(input));
  current.entity = input.key;
  current.seen_state.reset();
  if (waits && input.idempotency_key.empty()) // A stored reply needs no handler either.
    current.seen_state = input.state.view();
}

void question_wait_checks::on_key(const std::string& key, std::string_view value,
                                  revision written) {
  if (value.empty()) {
    parked_.erase(key);
  } else if (keys_.entity_of(durable::folder::inbox, key)) {
    on_message(key, durable::read_record<durable::delivery>(value).value().open(), written);
  } else if (const auto question = sharding::parse_decimal(durable::id_in(key));
             question && keys_.entity_of(durable::folder::open, key)
             && durable::read_record<durable::question_record>(value).value().is_closed) {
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
  if (durable::is_parked(key))
    parked_.emplace(key, parked_question{command});
}

void question_wait_checks::on_call(const durable_call& call) {
  if (const auto& command = history_.commands[call.command];
      command.is_delivery() && command.reminder.empty() && !command.has_waited)
    delivered_.insert(call.command);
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
    if (!question.ready_at && journal != journals.end()
        && call_count_of(journal->second) >= command.awaited_calls)
      question.ready_at = written;
    require(closed_.count(question.command)
              == withdrawn_ids_.count(std::string{durable::unparked_id(key)}),
            "a parked question is withdrawn exactly if it is closed", question.command);
  }
  delivered_.clear();
}

} // namespace quorate::sim
