// The guarantees of durable entities, checked against the committed log. A simulated entity's state
// is the journal of its handler calls, so the log shows which calls took effect.
//
// Thread safety: not thread-safe. Errors: a broken guarantee is a `violation`.
#pragma once

#include "runtime/durable/engine.hpp"
#include "runtime/sharding/keys.hpp"
#include "tests/sim/cluster/events.hpp"
#include "tests/sim/models/ledger.hpp"
#include "tests/sim/workers/crash_checks.hpp"
#include "tests/sim/workers/deferral_checks.hpp"
#include "tests/sim/workers/delivery_checks.hpp"
#include "tests/sim/workers/journal_checks.hpp"
#include "tests/sim/workers/reply_checks.hpp"
#include "tests/sim/workers/row_checks.hpp"
#include "tests/sim/workers/simulated_index.hpp"
#include "tests/sim/workers/wait_checks.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::sim {

/// Returns a journal's size and hash, which are short enough for a payload in a history.
std::string journal_mark(std::string_view journal);

class durable_checks {
public:
  durable_checks(const ledger& log, const events& time, coverage& situations,
                 const durable::engine_options& options)
    : deliveries(history, situations, options.attempts_max != 0),
      crashes(history, deliveries, situations, options.crashes_max),
      replies_(history, situations),
      log_(log),
      time_(time),
      situations_(situations),
      keys_(options.set),
      shard_keys_(options.set),
      layout_{options.shard_count, shard_hash::mixed},
      rows_(history, keys_, situations),
      waits_(history, keys_, situations),
      deferrals_(history, situations),
      index_(history, keys_, situations) {
    if (options.sql)
      sql.emplace(keys_, options.shard_count, situations);
  }

  std::uint32_t shard_of(const std::string& entity) const noexcept {
    return layout_.shard_of(entity);
  }
  /// Checks everything that is committed by now.
  void check_log();
  /// Records the committed state that the reply to a new request must include.
  void on_request(std::size_t request, bool allows_stale);
  /// Checks a reply. A handler replies with the journal that it leaves behind.
  void on_reply(std::size_t request, const durable::caller_name& caller,
                const result<shared_bytes>& reply);
  /// Checks a call that enters a history. Its reply is empty, or a `journal_mark`.
  void on_recorded_call(const durable::call_record& record);
  bool is_owner(std::uint32_t shard, revision token) const;
  bool has_stored_replies() const noexcept {
    return !reply_keys_.empty();
  }
  bool has_dropped_rows() const {
    return rows_.has_dropped_rows();
  }
  bool has_erasure_notices() const noexcept {
    return waits_.has_notices();
  }
  bool has_held_deliveries() const {
    return deliveries.has_held_deliveries() || index_.has_held_updates();
  }
  /// Returns whether the set's control record has been written.
  bool has_edits() const noexcept {
    return has_edits_;
  }
  std::size_t committed_call_count(const std::string& entity) {
    return call_count_of(journals_[entity]);
  }
  bool is_paused() const noexcept {
    return is_paused_;
  }

  durable_history history;
  delivery_checks deliveries;
  crash_checks crashes;
  std::optional<journal_checks> sql; ///< Set if the set is in SQL.

private:
  using changed_keys = journal_checks::changed_keys;

  void on_revision(const changed_keys& changes, revision written);
  void on_reminders(const changed_keys& changes);
  void on_removed(const std::string& entity);
  void on_pool_call(std::size_t index, revision written);
  void on_owner_key(std::string_view key, std::string_view value);
  void on_state(const std::string& entity, std::string_view journal, revision written);
  void on_call(const durable_call& call, revision written);
  void on_reply_key(const std::string& key, std::string_view value, revision written);
  bool is_new_reply(const std::string& key, revision written) const;
  std::string reply_key(std::size_t request) const;

  reply_checks replies_;
  const ledger& log_;
  const events& time_;
  coverage& situations_;
  const durable::set_keys keys_;
  const sharding::shard_keys shard_keys_;
  const sharding::shard_layout layout_;
  row_checks rows_;
  question_wait_checks waits_;
  deferral_checks deferrals_;
  index_checks index_;
  std::size_t checked_events_ = 0;
  std::set<std::string> reply_keys_;
  bool is_paused_ = false;
  bool has_edits_ = false;
  std::set<std::string> removed_entities_;
  std::map<std::string, revision> last_erasures_; ///< By entity.
  std::map<std::size_t, revision> first_sent_at_; ///< By request.
  std::map<std::string, std::string> journals_;
  /// For each request in flight, its entity's number of removals and journal size at its start.
  std::map<std::size_t, std::pair<std::size_t, std::size_t>> committed_at_start_;
  std::map<std::string, std::vector<std::string>> removed_journals_;
  std::set<std::pair<std::string, std::string>> stored_replies_; ///< Keys and values.
};

} // namespace quorate::sim
