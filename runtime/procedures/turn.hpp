// One run of a procedure: what it sees of the store, and what it writes.
//
// It sees what is applied, over that what other procedures have written since, and over that its
// own writes. If it reads what another kind of entry may change, it runs on as if that entry
// weren't there, so it never sees a state that couldn't be. But the run doesn't count then
// (`waits_for`).
//
// Errors: a step beyond a limit or the caller's rights makes the run a `failure`, and from then on
// nothing is found or written. Thread safety: none. Complexity: O(log keys) for each key that is
// looked at.
#pragma once

#include "quorate/result.hpp"
#include "messages/node.hpp"
#include "messages/txn.hpp"
#include "runtime/auth/judge.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/procedures/footprint.hpp"
#include "runtime/procedures/unapplied_writes.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::procedures {

class execution_context {
public:
  /// All four outlive it, and don't change meanwhile.
  execution_context(const kv::store& applied, const unapplied_writes& unapplied,
                    const auth::authorizer& authorizer, const std::string& input);

  // -- for the procedure --------------------------------------------------------------------------

  const std::string& input() const noexcept {
    return input_;
  }
  std::optional<shared_bytes> get(const std::string& key);
  /// The first `limit` keys of the range, with their values.
  std::vector<std::pair<std::string, shared_bytes>> range(const kv::key_range& keys,
                                                          std::size_t limit);
  /// As in a transaction: before any write of its own.
  bool holds(const kv::comparison& condition);
  void put(std::string key, shared_bytes value, lease_id lease);
  void erase(std::string key);
  /// The first reason counts.
  void fail(error reason);

  // -- what came of it ----------------------------------------------------------------------------

  /// `none`: no step has failed.
  const error& failure() const noexcept {
    return failure_;
  }
  /// The entry that has to be applied before it runs again; 0: this run counts.
  log_index awaited_index() const noexcept {
    return awaited_index_;
  }
  key_set take_reads() {
    return std::move(reads_);
  }
  /// As `kv::session_procedure` has them.
  kv::txn writes() const;

  /// Returns the messages that tell the other replicas not to run this call again. It only reads
  /// the node's state, so another thread may call it while the procedure runs.
  std::function<std::vector<node_mail>(bool crashed)> fault_report;

private:
  struct buffered_write {
    std::optional<shared_bytes> value; ///< None: the key is erased.
    lease_id lease{};
  };

  const kv::content* find_content(const std::string& key);
  const std::string* first_key_from(const std::string& from, const kv::key_range& keys) const;
  void depend_on(const kv::key_range& keys);
  void wait_for(log_index entry);
  bool require(const result<void>& allowed);
  bool count_operation(std::size_t read_bytes);
  bool can_attach_to(lease_id lease);
  void write(std::string key, buffered_write update);
  static std::size_t bytes_of(const std::string& key, const buffered_write& update);

  const kv::store& applied_;
  const unapplied_writes& unapplied_;
  const auth::authorizer& authorizer_;
  const std::string& input_;
  std::map<std::string, buffered_write> buffered_;
  key_set reads_;
  log_index awaited_index_{};
  error failure_;
  std::size_t steps_ = 0;
  std::size_t read_bytes_ = 0;
  std::size_t write_bytes_ = 0;
};

} // namespace quorate::procedures
