// The state behind a `durable_context`: one handler call, and the actions that it has taken.
#pragma once

#include "actors/durable/handler_table.hpp"
#include "runtime/base/random.hpp"

#include <map>
#include <optional>
#include <string>
#include <utility>

namespace quorate {

// Hidden only here: in the public header, GCC would warn of the fields of `durable_program`.
class QUORATE_LOCAL durable_context::call {
public:
  /// Returns whether `outcome` is a success. The first failure fails the handler call.
  template <class T>
  bool accept_as(durable::failure_kind kind, const result<T>& outcome) {
    if (!outcome && output.failure.code == errc::none) {
      output.failure = outcome.error();
      output.kind = kind;
    }
    return static_cast<bool>(outcome);
  }

  /// Returns whether `action` is valid.
  template <class T>
  bool accept(const result<T>& action) {
    return accept_as(durable::failure_kind::invalid_action, action);
  }

  /// Likewise for the access to a stored value, which another release may be able to read.
  template <class T>
  bool accept_stored(const result<T>& access) {
    return !access && access.error().code == errc::malformed
             ? accept_as(durable::failure_kind::unknown_type, access)
             : accept(access);
  }

  /// Returns a message to an entity of this set in the stored form.
  std::optional<shared_bytes> to_stored(const detail::type_description& type,
                                        result<std::string> message) {
    if (!accept(durable::check_complete(type)) || !accept(message))
      return std::nullopt;
    const auto index = handlers.messages().find(*message);
    auto stored = index ? handlers.from_sender(handlers.messages().message(*index),
                                               std::move(*message), type)
                        : make_error(errc::invalid_argument, index.error().message);
    return accept(stored) ? std::optional{std::move(*stored)} : std::nullopt;
  }

  void set_reminder(std::string name, std::uint64_t delay_ms, shared_bytes message) {
    output.reminders.push_back(
      durable::reminder_after(std::move(name), input.wall_ms, delay_ms, std::move(message)));
  }

  /// Returns whether the handler may ask with this message.
  bool may_ask(const detail::type_description& question) {
    return accept(handlers.find_question(question.tag)
                    ? result<void>{}
                    : make_error(errc::invalid_argument,
                                 "The behavior asks with " + durable::describe_tag(question.tag)
                                   + ", but has no on_reply for that message."));
  }

  /// See `durable_context::random`.
  std::uint64_t random() noexcept;

  /// Returns whether the handler may change the rows.
  bool may_change_rows() {
    return !is_in_hook
           || accept(result<void>{
             make_error(errc::invalid_argument, "A hook of on_change can't change rows.")});
  }

  /// Empties the message or job of a question that this call has asked.
  void cancel_output(const durable::outgoing_question& question);
  /// Removes the emptied messages and jobs.
  void drop_cancelled_outputs();

  const api::handler_table& handlers;
  const durable::invocation& input;
  durable::handler_result output{};
  /// For the id of each new question, the position of its message or job in `output`.
  std::map<std::string, std::size_t> asked_outputs{};
  durable::row_overlay rows{input.rows};
  bool defers_reply = false;
  bool is_in_hook = false;
  base::random rng = base::random{input.unique_id.first}.fork(input.unique_id.second);
};

} // namespace quorate
