// What a leader's log has beyond what is applied, as far as procedures need it.
//
// What other procedures write there is known, and the next one builds on it: so one key is raised
// thousands of times within one round of consensus. What any other entry writes isn't known before
// it is applied, because its condition may fail, and because it may be a repetition that does
// nothing. Of those, only the keys are noted that they may change.
//
// Thread safety: none; one owner. Complexity: O(log keys) for each key.
#pragma once

#include "quorate/types.hpp"
#include "messages/txn.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/procedures/footprint.hpp"

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace quorate::procedures {

class unapplied_writes {
public:
  /// What a key will have. Revisions and version are as if the log had procedures only.
  struct write {
    kv::content content;
    log_index index{};
  };
  using write_map = std::map<std::string, write, std::less<>>;

  /// Forgets what is applied. If a procedure's entry was refused meanwhile, all that are behind it
  /// will be, too.
  void on_applied(log_index up_to, log_index last_refused_procedure);
  /// The next entry, which is one of a procedure, and the next that isn't.
  void add_known(log_index index, const kv::txn& writes, const kv::store& applied);
  void add_uncertain(log_index index, const key_set& writes);

  /// The last entry that was applied or added.
  log_index last() const noexcept {
    return last_;
  }
  const write_map& known() const noexcept {
    return known_;
  }
  const marked_keys& uncertain() const noexcept {
    return uncertain_;
  }
  /// What the key has in the store, or will have by a procedure; null: nothing.
  const kv::content* find(const std::string& key, const kv::store& applied) const;

private:
  write_map known_;
  std::deque<std::pair<log_index, write_map::iterator>> known_by_index_;
  marked_keys uncertain_;
  log_index applied_{};
  log_index last_{};
  log_index last_refused_{};
  revision newest_revision_{}; ///< Of `known_`.
};

} // namespace quorate::procedures
