// Envelopes carry a durable entity's message together with its sender and purpose. Hosts and the
// leader's job dispatcher write them.
//
// An envelope starts with a tag that no schema can have. A host of release 0.4.0 therefore fails
// to deliver an envelope, instead of losing a reply or a repetition.
//
// Thread safety: values, and functions without shared state.
#pragma once

#include "quorate/bytes.hpp"
#include "messages/enum_bounds.hpp"
#include "messages/inspect.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/trace_context.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::kv {

enum class envelope_kind : std::uint8_t {
  message = 1,
  question, ///< A message whose outcome goes back to the sender.
  entity_reply,
  job_reply, ///< The content is the job's result.
  periodic_reminder,
  expiry,
  json_request,  ///< The content is JSON text.
  cron_reminder, ///< The subject is the rule.
  withdrawal,    ///< Ends a waiting question. The content is that question's id in the inbox.
};

struct envelope {
  envelope_kind kind = envelope_kind::message;
  std::string sender_set{}; ///< For a `job_reply`, the queue.
  std::string sender{};     ///< An entity's key, or a job's name.
  std::string layout{}; ///< The content's layout; empty if the content is in its set's stored form.
  shared_bytes content{};
  /// For a reply, the tag of its question. For a `json_request`, the message's name.
  std::string subject{};
  std::uint16_t code = 0; ///< A reply's `errc`. Unless it is zero, the content is the error's text.
  /// A reminder's period. For a message or reply, the Unix time of sending; zero if it is unknown.
  std::uint64_t period_ms = 0;

  // Release 0.5.0 accepts no further field, so these members are stored in the `subject` of a
  // strict question and its reply, and otherwise by `durable::seal`.
  std::string question_id{}; ///< For a job, its name.
  /// Every release returns the id, and no asker's host of 0.5.0 consumes the reply.
  bool is_strict = false;
  /// Set for a question whose asker has been told of that failure, and for a reply to a recorded
  /// question.
  bool was_dead_lettered = false;
  std::string traceparent{}; ///< A `job_reply`, which the leader copies, stores it as its `layout`.

  bool is_reply() const noexcept {
    return kind == envelope_kind::entity_reply || kind == envelope_kind::job_reply;
  }
  /// Returns whether the message was a question, and its asker has been told of a failure.
  bool is_answered() const noexcept {
    return was_dead_lettered && !is_reply();
  }
};

template <class Inspector>
inspected<Inspector, envelope> inspect(Inspector& f, envelope& x) {
  return f.object(x).fields(f.field("kind", x.kind), f.field("sender_set", x.sender_set),
                            f.field("sender", x.sender), f.field("layout", x.layout),
                            f.field("content", x.content), f.field("subject", x.subject),
                            f.field("code", x.code), f.field("period_ms", x.period_ms));
}

} // namespace quorate::kv

namespace quorate::base {

template <>
struct enum_bounds<kv::envelope_kind>
  : contiguous_enum_range<kv::envelope_kind, kv::envelope_kind::message,
                          kv::envelope_kind::withdrawal> {};

} // namespace quorate::base

namespace quorate::kv {

inline constexpr std::string_view envelope_tag{"\0\1", 2};
inline constexpr std::string_view question_id_mark{"\0#", 2};

inline std::string write_envelope(envelope x) {
  if (x.is_strict)
    x.subject.append(question_id_mark).append(x.question_id);
  if (x.kind == envelope_kind::job_reply)
    x.layout = std::move(x.traceparent);
  return std::string{envelope_tag} + base::encode(x);
}

/// Accepts any input, and returns nothing unless it is an envelope of this release.
inline std::optional<envelope> read_envelope(std::string_view bytes) {
  if (bytes.substr(0, envelope_tag.size()) != envelope_tag)
    return std::nullopt;
  auto out = base::decode<envelope>(bytes.substr(envelope_tag.size()));
  if (!out)
    return std::nullopt;
  if (const auto mark = out->subject.rfind(question_id_mark);
      mark != std::string::npos && out->kind != envelope_kind::json_request) {
    out->question_id = out->subject.substr(mark + question_id_mark.size());
    out->subject.resize(mark);
    out->is_strict = true;
  } else if (out->kind == envelope_kind::job_reply) {
    out->question_id = out->sender;
  }
  if (out->kind == envelope_kind::job_reply)
    out->traceparent = base::read_trace_context(std::exchange(out->layout, {}));
  return std::move(*out);
}

} // namespace quorate::kv
