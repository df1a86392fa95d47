// A model of the open questions of durable entities, which decides whether an outcome is late.
// `delivery_checks` ensures that each question has exactly one reply.
//
// Thread safety: not thread-safe. Errors: a broken guarantee is a `violation`.
#pragma once

#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/workers/durable_commands.hpp"

#include <cstddef>
#include <map>
#include <set>
#include <string>

namespace quorate::sim {

class reply_checks {
public:
  reply_checks(const durable_history& history, coverage& situations)
    : history_(history),
      situations_(situations) {
    // nop
  }

  /// Takes the committed calls in their order.
  void on_call(const durable_call& call);
  void on_erased(const std::string& entity) {
    questions_.erase(entity);
  }
  /// An operator has deleted the question's reply.
  void on_reply_removed(const std::string& entity, std::size_t question) {
    questions_[entity].erase(question);
  }

private:
  void on_outcome(const durable_call& call);

  const durable_history& history_;
  coverage& situations_;
  /// By asker. The outcome of any other question is late.
  std::map<std::string, std::set<std::size_t>> questions_;
};

} // namespace quorate::sim
