// The name and the timeout of a durable entity's question.
//
//   self.ask(payments, charge{id, cents}, quorate::named("pay").timeout(60s));
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <utility>

namespace quorate {

/// The options of `durable_context::ask`.
class question_options {
public:
  /// `cancel_question` takes the name, which may be empty. A question cancels the entity's open
  /// question of the same name.
  explicit question_options(std::string name) : name_(std::move(name)) {
    // nop
  }

  /// Without a reply within `delay`, the question is cancelled, and `on_reply` gets
  /// `deadline_exceeded`.
  question_options timeout(std::chrono::milliseconds delay) const {
    auto out = *this;
    out.timeout_ = delay;
    return out;
  }

private:
  friend class durable_context;

  std::string name_;
  std::optional<std::chrono::milliseconds> timeout_;
};

/// Returns the options of a question with that name.
inline question_options named(std::string name) {
  return question_options{std::move(name)};
}

/// Returns the options of a question without a name.
inline question_options unnamed() {
  return named({});
}

} // namespace quorate
