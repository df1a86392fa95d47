// The part of `handler_table` that converts a handler's reply, at once or after its questions.
#include "actors/durable/handler_context.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/text/hex.hpp"
#include "runtime/base/text/utf8.hpp"

#include <algorithm>

namespace quorate::api {

namespace {

/// The other codes would tell the caller that its request has had no effect, or may be repeated.
error to_deferred_error(const error& failure) {
  const bool is_verdict = failure.code == errc::refused || failure.code == errc::not_found
                          || failure.code == errc::invalid_argument;
  const auto text = is_verdict || failure.code == errc::response_lost
                      ? failure.message
                      : "The request has taken effect, but has then failed with "
                          + to_string(failure);
  return {is_verdict ? failure.code : errc::response_lost,
          std::string{base::truncate_utf8(text, limits::job_error_text_bytes_max)}};
}

} // namespace

/// The asker's set converts the reply to a question, like any message from another set.
result<shared_bytes> handler_table::write_reply(durable_context::call& current, std::size_t index,
                                                const kv::envelope& received,
                                                std::string local) const {
  const auto& type = messages_.reply(index);
  if (current.input.has_payloads)
    current.output.replied = {&type.local_layout(), local};
  if (received.kind != kv::envelope_kind::question) {
    auto stored = type.write(std::move(local));
    return stored ? result<shared_bytes>{std::move(*stored)} : stored.error();
  }
  auto reply = schemas_.describe(received.sender_set, type.description(), std::move(local));
  current.output.reply_layout = std::move(reply.layout);
  return std::move(reply.bytes);
}

void handler_table::take_reply(durable_context::call& current, std::size_t index,
                               std::string local) const {
  if (auto reply = write_reply(current, index, current.input.envelope, std::move(local));
      current.accept(reply))
    current.output.reply = std::move(*reply);
}

/// Nobody waits for the reply to a reminder or to a plain message.
void handler_table::defer_reply(durable_context::call& current, std::size_t index) const {
  const auto& input = current.input;
  durable::deferred_reply deferred{messages_.message(index).description().tag,
                                   input.idempotency_key};
  if (std::ranges::none_of(current.output.questions, &durable::outgoing_question::may_reply)) {
    current.accept(result<void>{
      make_error(errc::invalid_argument, "The handler of " + durable::describe_tag(deferred.tag)
                                           + " replies later, but has no open question.")});
    return;
  }
  if (input.call && deferred.idempotency_key.empty()) // The key gives access to the reply.
    deferred.idempotency_key = base::fixed_hex(current.random(), 16)
                               + base::fixed_hex(current.random(), 16);
  if (input.call || input.envelope.kind == kv::envelope_kind::question)
    current.output.defers = std::make_shared<const durable::deferred_reply>(std::move(deferred));
}

void handler_table::take_deferred_outcome(durable_context::call& current,
                                          result<std::string> outcome) const {
  if (!outcome) {
    current.output.deferred_outcome.emplace(to_deferred_error(outcome.error()));
    return;
  }
  const auto& awaited = *current.input.questions.deferred;
  const auto index = messages_.find(awaited.tag);
  if (!current.accept(index))
    return;
  auto reply = write_reply(current, *index, durable::read_delivery(awaited.question).open(),
                           std::move(*outcome));
  if (current.accept(reply))
    current.output.deferred_outcome.emplace(std::move(reply));
}

} // namespace quorate::api
