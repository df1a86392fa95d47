#include "tests/sim/workers/reply_checks.hpp"

#include "tests/sim/checks/violation.hpp"

namespace quorate::sim {

void reply_checks::on_call(const durable_call& call) {
  using action = durable_command::action;
  const auto& command = history_.commands[call.command];
  auto& questions = questions_[command.entity];
  if (command.question != 0)
    on_outcome(call);
  require(call.open_questions == questions.size(), "an entity counts only its own open questions",
          call.command);
  questions.erase(call.cancelled_question);
  if (call.effect == action::erase)
    on_erased(command.entity);
  else if (call.effect == action::send && history_.commands[call.created].is_question)
    questions.insert(call.created);
}

void reply_checks::on_outcome(const durable_call& call) {
  const auto& command = history_.commands[call.command];
  const bool was_open = questions_[command.entity].erase(command.question) == 1;
  if (call.is_late) {
    situations_.hit(situation::durable_reply_late);
    return require(!was_open, "an open question gets its outcome", command.question);
  }
  require(was_open, "a question has one outcome, which reaches no erased or later entity",
          command.question);
  if (command.kind == durable_command::action::fire)
    situations_.hit(situation::durable_question_timed_out);
}

} // namespace quorate::sim
