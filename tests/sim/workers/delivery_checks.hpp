// A model of the reminders and messages of durable entities. After each revision, the inboxes, the
// reminder lists and the dead letters must hold exactly the deliveries that the model expects.
//
// Thread safety: not thread-safe. Errors: a broken guarantee is a `violation`.
#pragma once

#include "runtime/durable/keys.hpp"
#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/workers/durable_commands.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::sim {

class delivery_checks {
public:
  /// A delivery that a revision has dead-lettered, or has begun to hold.
  struct dead_letter {
    std::size_t command = 0;
    bool is_blamed_for_crashes = false;
  };

  delivery_checks(const durable_history& history, coverage& situations, bool has_attempt_limit)
    : history_(history),
      situations_(situations),
      has_attempt_limit_(has_attempt_limit) {
    // nop
  }

  // -- one revision, in this order ----------------------------------------------------------------

  /// Takes a changed key of an inbox, a reminder list or a dead letter. Empty `value`: deleted.
  void on_record(durable::folder kind, const std::string& key, std::string_view value);
  /// Takes the record of a question, whose timeout may have no reminder yet.
  void on_question(std::size_t question, bool is_deferred);
  void on_removed(const std::string& entity);
  void on_call(const durable_call& call);
  /// `is_edit`: an operator has written the revision, and not a host.
  std::vector<dead_letter> end_revision(bool is_edit, bool is_paused, std::uint64_t now_ms);

  // -- state --------------------------------------------------------------------------------------

  /// Returns the commands that still have to be delivered.
  const std::set<std::size_t>& waiting() const noexcept {
    return waiting_;
  }
  /// Returns the waiting messages of an entity that were stored before that simulated time.
  std::vector<std::size_t> messages_stored_before(const std::string& entity,
                                                  std::uint64_t time_ms) const;
  bool has_waiting_messages() const;
  bool has_held_deliveries() const;
  bool has_dead_letters() const noexcept {
    return !dead_.empty();
  }
  bool was_dead_lettered(std::size_t command) const;
  /// Returns the waiting delivery that an `owner_record` names.
  std::optional<std::size_t> find(const durable::suspect& listed) const;

private:
  struct stored_delivery {
    int queued = 0;  ///< The copies in inboxes and reminder lists.
    int letters = 0; ///< The copies in dead letters.
    std::uint64_t hash = 0;
    const char* last_event = "uncommitted"; ///< Explains a violation.
    std::uint64_t stored_by_ms = UINT64_MAX;
    bool is_deferred = false;
    bool is_failing = false;
    bool is_held = false;
    bool was_dead_lettered = false;
    bool is_blamed_for_crashes = false;
  };

  void add_copy(durable::folder kind, const std::string& key, const durable::delivery& copy);
  void expect(std::size_t command);
  void expect_replies();
  void deliver(std::size_t command);
  void cancel(const std::string& entity, const std::string& reminder);
  void expire(const std::string& entity);
  void on_dead_letter(std::size_t command);
  void follow_edit(std::size_t command);

  const durable_history& history_;
  coverage& situations_;
  const bool has_attempt_limit_;
  std::set<std::size_t> waiting_;
  std::set<std::size_t> dead_;
  std::set<std::size_t> unanswered_;
  std::map<std::string, std::size_t> last_expiries_; ///< By entity.
  std::map<std::size_t, stored_delivery> stored_;
  std::map<std::string, std::vector<std::size_t>> commands_by_key_;

  // The current revision:
  std::set<std::size_t> changed_;
  std::set<std::size_t> delivered_;
  std::set<std::size_t> overtaken_; ///< Messages that were waiting when a successor arrived.
  std::set<std::size_t> timely_;    ///< Messages that must have preceded a timeout or an expiry.
  std::set<std::size_t> dismissed_; ///< Questions that were answered without a handler call.
  /// The timeouts of late replies. An expiry keeps a timeout's dead letter, which the reply
  /// deletes.
  std::set<std::size_t> settled_timeouts_;
  std::set<std::size_t> newly_held_;
};

} // namespace quorate::sim
