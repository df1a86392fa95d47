#include "tests/sim/workers/reply_checks.hpp"

#include "tests/sim/checks/violation.hpp"

namespace quorate::sim {

void reply_checks::on_call(const durable_call& call) {
  using action = durable_command::action;
  const auto& command = history_.commands[call.command];
  auto& questions = questions_[command.entity];
  std::map<status, std::size_t> counts;
  for (const auto& [question, state] : questions)
    counts[state] += question != command.question ? 1 : 0;
  if (command.question != 0)
    on_outcome(call);
  require(call.open_questions >= counts[status::open]
            && call.open_questions <= counts[status::open] + counts[status::inherited],
          "an entity counts only its own open questions", call.command);
  questions.erase(call.cancelled_question);
  if (call.effect == action::erase)
    on_erased(command.entity);
  else if (call.effect == action::send && history_.commands[call.created].is_question)
    questions.emplace(call.created, status::open);
}

void reply_checks::on_outcome(const durable_call& call) {
  const auto& command = history_.commands[call.command];
  auto& questions = questions_[command.entity];
  const auto known = questions.extract(command.question);
  if (call.is_late) {
    situations_.hit(situation::durable_reply_late);
    return require(!known || known.mapped() != status::open, "an open question gets its outcome",
                   command.question);
  }
  require(known && (known.mapped() != status::orphaned || !call.had_state),
          "a question has one outcome, which reaches no later entity", command.question);
  if (command.kind == durable_command::action::fire)
    situations_.hit(situation::durable_question_timed_out);
  if (known.mapped() == status::orphaned)
    for (auto& [question, state] : questions)
      state = status::inherited;
}

void reply_checks::on_erased(const std::string& entity) {
  for (const auto& [question, state] : std::exchange(questions_[entity], {}))
    if (!history_.commands[question].is_strict)
      questions_[entity].emplace(question, status::orphaned);
}

} // namespace quorate::sim
