// The context of one procedure run: its view of the store, and its buffered writes.
//
// The view has three layers: the applied store, the unapplied writes of other procedures, and the
// run's own writes. Unapplied entries of other kinds are invisible. If the run reads a key that
// such an entry may change, it still sees a consistent state, but its result is discarded and the
// call runs again later (see `awaited_index`).
//
// Errors: an operation that exceeds a limit or the caller's permissions fails the run, and later
// operations read and write nothing. Thread safety: not thread-safe. Complexity: O(log keys) per
// accessed key.
#pragma once

#include "quorate/result.hpp"
#include "messages/node.hpp"
#include "messages/txn.hpp"
#include "runtime/auth/authorizer.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/procedures/key_set.hpp"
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
  /// All arguments must outlive the context and stay unchanged.
  execution_context(const kv::store& applied, const unapplied_writes& unapplied,
                    const auth::authorizer& authorizer, const std::string& input);

  // -- operations for the procedure ---------------------------------------------------------------

  const std::string& input() const noexcept {
    return input_;
  }
  std::optional<shared_bytes> get(const std::string& key);
  /// The first `limit` keys of the range, with their values.
  std::vector<std::pair<std::string, shared_bytes>> range(const kv::key_range& keys,
                                                          std::size_t limit);
  /// Evaluates a comparison. As in a transaction, it ignores the run's own writes.
  bool evaluate_comparison(const kv::comparison& condition);
  void put(std::string key, shared_bytes value, lease_id lease);
  void erase(std::string key);
  /// Fails the run. Only the first error is kept.
  void fail(error reason);

  // -- results of the run -------------------------------------------------------------------------

  /// Returns the first error, or `none`.
  const error& failure() const noexcept {
    return failure_;
  }
  /// Returns the index that must be applied before the call runs again, or 0 if this run is valid.
  log_index awaited_index() const noexcept {
    return awaited_index_;
  }
  key_set take_read_set() {
    return std::move(read_set_);
  }
  /// Returns the buffered writes as the transaction for a `kv::session_procedure`.
  kv::txn writes() const;

  /// Returns the messages that tell the other replicas not to run this call again. It only reads
  /// the node's state, so another thread may call it while the procedure runs.
  std::function<std::vector<node_mail>(bool crashed)> make_fault_reports;

private:
  struct buffered_write {
    std::optional<shared_bytes> value; ///< The new value, or nullopt if the write erases the key.
    lease_id lease{};
  };

  const kv::key_version* find_key_version(const std::string& key);
  const std::string* first_key_at_or_after(const std::string& from,
                                           const kv::key_range& keys) const;
  void add_read_dependency(const kv::key_range& keys);
  void raise_awaited_index(log_index entry);
  bool check_permitted(const result<void>& allowed);
  bool count_operation(std::size_t read_bytes);
  bool can_attach_to_lease(lease_id lease);
  void write(std::string key, buffered_write update);
  static std::size_t write_size_bytes(const std::string& key, const buffered_write& update);

  const kv::store& applied_store_;
  const unapplied_writes& unapplied_writes_;
  const auth::authorizer& authorizer_;
  const std::string& input_;
  std::map<std::string, buffered_write> buffered_writes_;
  key_set read_set_;
  log_index awaited_index_{};
  error failure_;
  std::size_t operation_count_ = 0;
  std::size_t read_bytes_ = 0;
  std::size_t write_bytes_ = 0;
};

} // namespace quorate::procedures
