// Turns the messages and replies of a set's entities into writes to their receivers' inboxes.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/durable/delivery_clock.hpp"
#include "runtime/durable/group_commit.hpp"

#include <string>
#include <utility>

namespace quorate::durable {

class outbox {
public:
  /// All references must outlive this object.
  outbox(const std::string& set, const delivery_clock& clock, group_commit& writer)
    : set_(set),
      clock_(clock),
      writer_(writer) {
    // nop
  }

  key_write send(const std::string& set, const std::string& key, kv::envelope message) {
    message.period_ms = clock_.now().wall_ms;
    return {set_keys{set}.key(folder::inbox, key, writer_.next_message_id()),
            write_record(seal(std::move(message)))};
  }

  /// Adds the outcome of a message to the inbox of its sender, if the message is a question.
  void add_reply(const std::string& receiver, const delivery& asked,
                 const result<shared_bytes>& reply, change_set& changes,
                 const handler_result& outcome = {}) {
    const auto question = asked.open();
    if (question.kind != kv::envelope_kind::question)
      return;
    auto answer = reply_envelope(question, set_, receiver, reply, outcome.reply_layout);
    if (!outcome.traceparent.empty())
      answer.traceparent = outcome.traceparent;
    changes.writes.push_back(send(question.sender_set, question.sender, std::move(answer)));
  }

private:
  const std::string& set_;
  const delivery_clock& clock_;
  group_commit& writer_;
};

} // namespace quorate::durable
