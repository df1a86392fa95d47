// A model of the deferred replies of durable entities: such a request takes effect once, and its
// stored reply is a handler's answer, or says that no handler can answer any more.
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

class deferral_checks {
public:
  deferral_checks(const durable_history& history, coverage& situations)
    : history_(history),
      situations_(situations) {
    // nop
  }

  // -- one revision, in any order but with `end_revision` last -------------------------------------

  /// Takes the committed calls in their order.
  void on_call(const durable_call& call);
  /// `is_new`: the request's key had no reply before.
  void on_reply_stored(std::size_t request, errc code, bool is_new);
  void on_erased(const std::string& entity);
  void on_question_closed(std::size_t question);
  void end_revision();

private:
  struct awaited_reply {
    std::set<std::size_t> questions;
    bool is_answered = false;
  };
  struct stored_reply {
    errc code = errc::none;
    bool is_new = false;
  };

  const durable_history& history_;
  coverage& situations_;
  std::map<std::size_t, awaited_reply> awaited_; ///< By request.

  // The current revision:
  std::map<std::size_t, stored_reply> stored_; ///< By request.
  std::set<std::string> changed_entities_;
};

} // namespace quorate::sim
