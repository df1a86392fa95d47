#include "tests/sim/workers/deferral_checks.hpp"

#include "tests/sim/checks/violation.hpp"

#include <ranges>

namespace quorate::sim {

void deferral_checks::on_call(const durable_call& call) {
  using action = durable_command::action;
  const auto& command = history_.commands[call.command];
  require(!awaited_.contains(call.command), "a request with a deferred reply takes effect once",
          call.command);
  changed_entities_.insert(command.entity);
  if (call.deferred)
    require(awaited_.contains(*call.deferred)
              && awaited_[*call.deferred].questions.contains(command.question)
              && !std::exchange(awaited_[*call.deferred].is_answered, call.answers),
            "only an open question of a request answers it, once", *call.deferred);
  if (command.question != 0 && !call.is_late)
    on_question_closed(command.question);
  on_question_closed(call.cancelled_question);
  if (call.effect == action::erase)
    on_erased(command.entity);
  const bool asks = call.effect == action::send && history_.commands[call.created].is_question;
  if (asks && (call.defers || (call.deferred && !call.answers)))
    awaited_[call.deferred.value_or(call.command)].questions.insert(call.created);
}

void deferral_checks::on_reply_stored(std::size_t request, errc code, bool is_new) {
  stored_[request] = {code, is_new};
}

void deferral_checks::on_erased(const std::string& entity) {
  for (auto& [request, awaited] : awaited_)
    if (history_.commands[request].entity == entity)
      awaited.questions.clear();
}

void deferral_checks::on_question_closed(std::size_t question) {
  for (auto& awaited : awaited_ | std::views::values)
    awaited.questions.erase(question);
}

/// A transaction may leave some abandoned replies of an entity, but not all.
void deferral_checks::end_revision() {
  for (const auto& [request, stored] : std::exchange(stored_, {})) {
    const auto found = awaited_.extract(request);
    if (!found)
      continue;
    const auto& [questions, is_answered] = found.mapped();
    require(stored.is_new, "a request with a deferred reply takes effect once", request);
    require(is_answered ? stored.code == errc::none
                        : stored.code == errc::response_lost && questions.empty(),
            "a deferred reply is lost only if no handler can send it", request);
    situations_.hit(is_answered ? situation::durable_deferred_reply_sent
                                : situation::durable_deferred_reply_abandoned);
    if (!is_answered)
      changed_entities_.erase(history_.commands[request].entity);
  }
  for (const auto& [request, awaited] : awaited_) {
    require(!awaited.is_answered, "a deferred reply is stored with its handler's changes", request);
    require(!awaited.questions.empty()
              || !changed_entities_.contains(history_.commands[request].entity),
            "a request whose questions have ended gets an outcome", request);
  }
  changed_entities_.clear();
}

} // namespace quorate::sim
