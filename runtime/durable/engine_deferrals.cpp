// The part of `engine` that defers replies, sends them, and answers the repetitions of a request.
#include "runtime/base/mutants.hpp"
#include "runtime/durable/engine.hpp"
#include "runtime/schema/stored_type.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

/// Each has two writes, which must fit beside the largest handler call in one transaction.
constexpr std::size_t abandoned_per_change_max = 8;

handler_result abandonment() {
  return {
    .deferred_outcome = make_error(
      errc::response_lost,
      "The request has taken effect, but has no reply: its entity was erased, or its questions ended without a reply.")};
}

/// Returns the stored form of a request's reply.
shared_bytes stored_reply_of(const deferred_reply& request, const result<shared_bytes>& outcome) {
  const auto code = outcome ? errc::none : outcome.error().code;
  return bind_reply(request.caller,
                    write_record(reply_record{request.request_hash, std::to_underlying(code),
                                              outcome ? *outcome : outcome.error().message}));
}

/// Returns the encoded `reply_record`, if the stored reply belongs to this request.
result<shared_bytes> reply_to_repetition(const task& request, const shared_bytes& stored) {
  auto reply = reply_for(request.caller, stored);
  const auto record = reply ? read_record<reply_record>(reply->view()) : reply.error();
  if (!record)
    return record.error();
  if (record->request_hash != request.request_hash && record->request_hash != 0
      && request.request_hash != 0)
    return make_error(
      errc::invalid_argument,
      "The idempotency key was already used for a different request to this entity.");
  return reply;
}

} // namespace

/// Returns the id of the reply that the call defers or may send, if there is one. Passes the reply
/// on to the call's questions, unless the call has sent it.
std::string engine::link_questions(const question_view& before, handler_result& outcome) {
  if (outcome.defers == nullptr && before.deferred == nullptr)
    return {};
  const auto id = before.deferred != nullptr
                    ? before.answered->reply_id
                    : std::ranges::find_if(outcome.questions, &outgoing_question::may_reply)->id
                        + "/reply";
  for (auto& each : outcome.questions)
    if (each.may_reply() && !outcome.deferred_outcome)
      each.record.reply_id = id;
  return id;
}

/// Follows the changes of the call's questions.
void engine::apply_deferral(activation& entity, const question_view& before, const std::string& id,
                            const handler_result& outcome, change_set& changes) {
  auto& replies = entity.questions.replies();
  const auto& handled = entity.mailbox.front();
  if (before.deferred == nullptr) {
    auto added = *outcome.defers;
    added.caller = handled.caller.value_or("");
    added.request_hash = handled.request_hash;
    if (handled.origin != task::source::request) {
      auto question = handled.content.open();
      question.content = {};
      question.layout.clear();
      added.question = write_record(seal(std::move(question)));
    }
    replies.add(keys_.asker(entity.location.second), id, std::move(added), changes);
  } else if (outcome.deferred_outcome) {
    send_deferred(entity, id, outcome, changes);
  } else if (replies.is_abandoned(id) && !outcome.erases) {
    report(entity, "A request has failed",
           make_error(errc::response_lost, "The handler of the last question for "
                                             + describe_tag(before.deferred->tag)
                                             + " hasn't called self.reply with that type."),
           outcome.traceparent);
  }
}

void engine::send_deferred(activation& entity, const std::string& id, const handler_result& outcome,
                           change_set& changes) {
  const auto& key = entity.location.second;
  const auto sent = entity.questions.replies().take(keys_.asker(key), id, changes);
  if (sent->idempotency_key.empty())
    return outbox_.add_reply(key, read_delivery(sent->question), *outcome.deferred_outcome, changes,
                             outcome);
  const auto stored = stored_reply_of(*sent, *outcome.deferred_outcome);
  changes.writes.push_back({keys_.key(folder::reply, key, sent->idempotency_key), stored, true});
  mailboxes::hold_reply(entity, entity.mailbox.front(), sent->idempotency_key, stored);
}

void engine::end_abandoned(activation& entity, change_set& changes) {
  const auto& replies = entity.questions.replies();
  if (mutated(mutant::durable_abandoned_request_waits))
    return;
  for (std::size_t count = 0;
       replies.first_abandoned() != nullptr && count < abandoned_per_change_max; ++count)
    send_deferred(entity, *replies.first_abandoned(), abandonment(), changes);
}

/// Handles the first request, whose idempotency key has a stored reply, or else that deferred
/// reply.
void engine::answer_repetition(activation& entity, const std::string* deferred_id) {
  auto& request = entity.mailbox.front();
  const auto& replies = entity.questions.replies();
  const auto lost = deferred_id != nullptr ? abandonment() : handler_result{};
  auto reply = reply_to_repetition(
    request, deferred_id != nullptr
               ? stored_reply_of(*replies.find(*deferred_id), *lost.deferred_outcome)
               : *entity.lookups.at(request.idempotency_key).reply);
  if (!reply)
    return mailboxes_.complete(entity, entity.mailbox, reply.error());
  change_set changes;
  if (deferred_id != nullptr && replies.is_abandoned(*deferred_id))
    send_deferred(entity, *deferred_id, lost, changes);
  else if (deferred_id != nullptr && request.wait.awaits_reply)
    return park(entity, {});
  else if (deferred_id != nullptr)
    reply = shared_bytes{write_deferral(request.idempotency_key)};
  mailboxes_.set_reply(request, std::move(*reply));
  stage(entity, std::move(changes));
}

} // namespace quorate::durable
