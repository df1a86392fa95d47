// Tracks the writes in the leader's log that are not applied yet, for procedures to read.
//
// The writes of other procedures are known, and the next call builds on them, so one key can be
// incremented thousands of times in one consensus round. The effect of any other entry is unknown
// until it is applied, because its condition may fail or it may be a duplicate. For those entries,
// only the keys that they may change are recorded.
//
// Thread safety: not thread-safe. Complexity: O(log keys) for each key.
#pragma once

#include "quorate/types.hpp"
#include "messages/txn.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/procedures/key_set.hpp"

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace quorate::procedures {

class unapplied_writes {
public:
  /// The content that a key will have once its entry is applied. The revisions and the version are
  /// predictions, which hold only if all unapplied entries come from procedures.
  struct write {
    kv::key_version content;
    log_index index{};
  };
  using write_map = std::map<std::string, write, std::less<>>;

  /// Discards the applied writes. If a procedure's entry was refused, discards all known writes,
  /// because the later entries will be refused too.
  void on_applied(log_index up_to, log_index last_refused_procedure);
  /// Record the next log entry. Use `add_procedure_writes` for a procedure's entry, and
  /// `add_possible_writes` for any other entry.
  void add_procedure_writes(log_index index, const kv::txn& writes, const kv::store& applied);
  void add_possible_writes(log_index index, const key_set& writes);

  /// The last entry that was applied or added.
  log_index last_tracked_index() const noexcept {
    return last_tracked_index_;
  }
  const write_map& procedure_writes() const noexcept {
    return procedure_writes_;
  }
  const keys_in_use& possible_writes() const noexcept {
    return possible_writes_;
  }
  /// Returns the key's content after all unapplied procedure entries, or null if the key is absent.
  const kv::key_version* find(const std::string& key, const kv::store& applied) const;

private:
  write_map procedure_writes_;
  std::deque<std::pair<log_index, write_map::iterator>> writes_in_log_order_;
  keys_in_use possible_writes_;
  log_index applied_index_{};
  log_index last_tracked_index_{};
  log_index last_refused_index_{};
  revision newest_revision_{}; ///< The highest revision in `procedure_writes_`.
};

} // namespace quorate::procedures
