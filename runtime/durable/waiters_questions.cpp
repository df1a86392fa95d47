// The part of `waiters` that parks questions, and ends their waits.
#include "runtime/base/debug_check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/durable/waiters.hpp"

#include <utility>

namespace quorate::durable {

namespace {

/// The memory of the parked questions of one entity.
constexpr std::size_t parked_bytes_max = std::size_t{64} << 20;

} // namespace

void waiters::park_question(activation& entity, const handler_result& outcome) {
  const auto& handled = entity.mailbox.front();
  const auto& receiver = entity.location.second;
  // The notice would end this question, too.
  QUORATE_DEBUG_CHECK(!entity.parked.has_erasure_notice()
                        || mutated(mutant::durable_question_not_woken),
                      "key", receiver);
  if (handled.is_parked_question()) { // A rollback wakes the question again, so it isn't staged.
    entity.parked.park(handled.inbox_key, {}, 0, rerun_ms(entity, outcome), outcome.line);
    return mailboxes_.complete(entity, entity.mailbox, shared_bytes{});
  }
  const auto question = handled.content.open();
  change_set changes;
  if (entity.parked.size() >= options_.count_max || entity.parked.bytes() >= parked_bytes_max) {
    const auto reason = too_many_error("for this entity; see waiters_max.");
    ++refused_total_;
    effects_.problems.push_back(
      problem::of_call(receiver, "A question was refused", reason, question.traceparent));
    fail_question(entity, handled.inbox_key, handled.content, reason, changes);
    return host_.stage(entity, std::move(changes));
  }
  const auto id = unparked_id(handled.inbox_key);
  const auto key = keys_.key(folder::inbox, receiver, parked_id(id));
  auto content = seal(question);
  remove_message(entity, handled.inbox_key, changes);
  changes.writes.push_back({key, write_record(content)});
  if (!question.question_id.empty())
    changes.withdrawals.push_back(withdraw_if_closed(question, options_.set, receiver, id));
  entity.parked.park(key, std::move(content), ++last_order_, rerun_ms(entity, outcome),
                     outcome.line);
  host_.stage(entity, std::move(changes));
}

void waiters::add_erasure_notice(activation& entity, change_set& changes) {
  const bool has_orphans = entity.questions.has_orphans()
                           && !mutated(mutant::durable_waiter_outlives_asker);
  if (entity.parked.size() == 0 && !has_orphans)
    return;
  const auto key = keys_.erasure_notice(entity.location.second);
  changes.writes.push_back({key, write_record(erasure_notice())});
  entity.parked.park(key, erasure_notice(), 0, never);
}

bool waiters::settle_delivery(activation& entity) {
  auto& first = entity.mailbox.front();
  if (needs_handler(entity, first))
    return false;
  first.is_settled = true;
  const auto& receiver = entity.location.second;
  change_set changes;
  if (is_erasure_notice(first.inbox_key)) {
    QUORATE_DEBUG_CHECK(entity.parked.size() == 1, "key", receiver);
    entity.questions.withdraw_orphans(keys_.asker(receiver), changes);
    if (entity.questions.has_orphans()) // A full store accepts the write of a message.
      changes.writes.push_back({first.inbox_key, write_record(first.content)});
    else
      remove_message(entity, first.inbox_key, changes);
  } else if (first.is_parked_question()) {
    fail_question(entity, first.inbox_key, first.content, erased_error(), changes);
  } else { // A withdrawal.
    const auto key = keys_.key(folder::inbox, receiver,
                               parked_id(first.content.open().content.view()));
    if (const auto* withdrawn = entity.parked.find(key))
      fail_question(entity, key, withdrawn->content,
                    make_error(errc::key_absent, "The waiting question was withdrawn."), changes);
    remove_message(entity, first.inbox_key, changes);
  }
  host_.stage(entity, std::move(changes));
  return true;
}

/// Answers a question with an error, and leaves no dead letter.
void waiters::fail_question(activation& entity, const std::string& inbox_key,
                            const delivery& question, const error& reason, change_set& changes) {
  outbox_.add_reply(entity.location.second, question, reason, changes);
  remove_message(entity, inbox_key, changes);
}

} // namespace quorate::durable
