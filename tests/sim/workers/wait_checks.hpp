// The guarantees about waiting requests and questions of durable entities.
//
// Thread safety: not thread-safe. Errors: a broken guarantee is a `violation`.
#pragma once

#include "runtime/durable/keys.hpp"
#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/workers/durable_commands.hpp"

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace quorate::sim {

/// In one process: a waiting request sees each state of its entity before a newer request does.
class request_wait_checks {
public:
  /// Takes each handler call of the process. A former owner may load changes of its successor,
  /// which wake none of its own waiters.
  void on_call(const durable::invocation& input, bool waits, bool is_owner);
  void on_reply(durable::call_id call) {
    requests_.erase(call);
  }

private:
  struct request {
    std::string entity;
    std::optional<std::string> seen_state; ///< Set while the request waits.
    /// The process may already have answered the request, so this counts only if it runs again.
    bool is_overtaken = false;
  };

  std::map<durable::call_id, request> requests_; ///< Those whose handlers have run.
};

/// In the committed log: a parked question whose condition holds precedes the messages that are
/// stored afterwards, and a parked question is withdrawn exactly if its asker has closed it.
class question_wait_checks {
public:
  question_wait_checks(const durable_history& history, const durable::set_keys& keys,
                       coverage& situations)
    : history_(history),
      keys_(keys),
      situations_(situations) {
    // nop
  }

  // -- one revision, in this order ----------------------------------------------------------------

  /// Takes any changed key of the set. Empty `value`: deleted.
  void on_key(const std::string& key, std::string_view value, revision written);
  void on_call(const durable_call& call);
  /// `journals` are the committed states, by entity.
  void end_revision(const std::map<std::string, std::string>& journals, revision written);

private:
  struct parked_question {
    std::size_t command = 0;
    revision ready_at{}; ///< Since when its condition holds.
  };

  void on_message(const std::string& key, const kv::envelope& content, revision written);

  const durable_history& history_;
  const durable::set_keys& keys_;
  coverage& situations_;
  std::map<std::string, parked_question> parked_; ///< By store key.
  std::map<std::size_t, revision> stored_at_;     ///< By command.
  std::set<std::size_t> closed_;
  std::set<std::string> withdrawn_ids_;
  std::set<std::size_t> delivered_; ///< The messages of the current revision.
};

} // namespace quorate::sim
