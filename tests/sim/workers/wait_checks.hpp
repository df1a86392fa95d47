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
#include <utility>
#include <vector>

namespace quorate::sim {

/// In one process: a waiter sees each state of its entity before a younger waiter or anything that
/// hasn't waited does, unless an older waiter of its line has seen that state. A request doesn't
/// run again after its wait has ended.
class process_wait_checks {
public:
  /// The facts about a handler call that its invocation lacks.
  struct call_facts {
    std::uint64_t since_ms = 0; ///< When the request or message was first sent.
    bool waits = false;
    bool erases = false; ///< The call erases an entity that exists.
    /// A former owner may load changes of its successor, which wake none of its own waiters.
    bool is_owner = false;
    bool may_be_expired = false; ///< Requests then let deliveries pass.
    bool waits_in_line = false;
  };

  /// Takes each handler call of the process.
  void on_call(const durable::invocation& input, const call_facts& facts);
  /// From now on, the process may roll back changes, or postpone parked questions. Only the order
  /// of its requests can still be checked.
  void on_disturbance() noexcept {
    is_disturbed_ = true;
  }
  bool is_disturbed() const noexcept {
    return is_disturbed_;
  }
  /// The caller of a waiting request has left.
  void on_caller_left(durable::call_id call) {
    waiters_[{call, 0}].has_left = true;
  }
  /// Another attempt of the request has been told that the request has no effect.
  void on_denied(durable::call_id call) {
    waiters_[{call, 0}].is_denied = true;
  }
  void on_reply(durable::call_id call) {
    waiters_.erase({call, 0});
  }

private:
  /// A request's call, or a question's command.
  using waiter_key = std::pair<durable::call_id, std::size_t>;
  /// The process may already have answered a waiter, so its flags count only if it runs again.
  struct waiter {
    std::string entity;
    revision token{};
    std::uint64_t since_ms = 0;
    std::optional<std::string> seen_state; ///< Set while it waits.
    bool has_run = false;
    bool has_key = false; ///< A stored reply needs no handler.
    bool is_in_line = false;
    bool is_overtaken = false;
    bool is_overtaken_by_new_request = false;
    bool is_erased = false;
    bool has_left = false;
    bool is_denied = false;
  };

  /// Returns whether another waiter of the same line, and no younger, has seen `state`.
  bool is_behind(const waiter_key& key, const std::string& state) const;

  std::map<waiter_key, waiter> waiters_;
  bool is_disturbed_ = false;
};

/// In the committed log: a parked question whose condition holds precedes the messages that are
/// stored afterwards. A parked question is withdrawn exactly if its asker has closed it, and
/// outlives neither its asker nor its receiver.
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
  void on_call(const durable_call& call, revision written);
  void on_asker_erased(const std::string& entity);
  /// `journals` are the committed states, by entity.
  void end_revision(const std::map<std::string, std::string>& journals, revision written);

  bool has_notices() const noexcept {
    return !notices_.empty();
  }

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
  std::map<std::size_t, revision> parked_at_; ///< By command, unless it has returned to the inbox.
  std::map<std::string, std::vector<std::size_t>> asked_; ///< By asker, since its last erasure.
  std::set<std::size_t> orphans_;             ///< The questions whose askers were erased.
  std::map<std::string, revision> erased_at_; ///< By entity: the last erasure of an existing
                                              ///< entity.
  std::set<std::string> notices_;             ///< The entities with an erasure notice.
  std::set<std::size_t> closed_;
  std::set<std::string> withdrawn_ids_;
  std::set<std::size_t> delivered_; ///< The messages of the current revision.
};

} // namespace quorate::sim
