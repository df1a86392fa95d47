// The procedure calls that wait at the leader for an entry to be applied, and the writes queued
// behind them.
//
// A write to a key that a waiting call has read is held back until the call has run. Otherwise a
// frequently written key would always have an unapplied write, and the call would starve. A write
// never waits for a later call, so writes don't starve either.
//
// Thread safety: not thread-safe. Complexity: O(log keys) per key, and O(backlog) to take calls or
// writes.
#pragma once

#include "quorate/bytes.hpp"
#include "messages/controller.hpp"
#include "messages/procedure.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/procedures/key_set.hpp"

#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

namespace quorate::procedures {

/// Tracks the log entry that is committed before a non-retryable procedure runs. That entry stores
/// a provisional failure in the client's session, so that after a failover the new leader returns
/// the failure instead of running the procedure again.
enum class start_record_status : std::uint8_t { none, proposed, committed };

struct waiting_call {
  membership::request_token token{};
  kv::procedure_request request;
  key_set read_set;                ///< The read set of the call's most recent run.
  log_index awaited_index{};       ///< The call runs once this index is applied.
  std::uint64_t arrival_order = 0; ///< Arrival order in the backlog; 0 if not yet queued.
  principal caller{};
  start_record_status start_status = start_record_status::none;
};

struct deferred_write {
  membership::request_token token{};
  kv::write_id id;
  shared_bytes command;
  key_set write_set;
  std::uint64_t arrival_order = 0;
  principal caller{};
};

class backlog {
public:
  /// Returns whether the backlog is empty. Writes are queued only behind waiting calls, so checking
  /// the calls is enough.
  bool empty() const noexcept {
    return calls_.empty();
  }
  bool is_full() const noexcept;
  /// Returns whether at least one call is ready to run.
  bool has_runnable_call(log_index applied) const noexcept {
    return !calls_.empty() && lowest_awaited_index_ <= applied;
  }

  /// Returns the log index until which `keys` are blocked: the highest `awaited_index` of the
  /// waiting calls that have read any of these keys. Returns 0 if there is no such call.
  log_index blocked_until(const key_set& keys) const {
    return read_keys_.in_use_until_index(keys);
  }
  /// Returns whether the write must wait, for a call or for an earlier write of its session.
  bool blocks_write(const deferred_write& write) const;

  void add(waiting_call call);
  void add(deferred_write write);

  /// Removes and returns all calls in order. The caller re-adds those that must still wait, in the
  /// same order, and then calls `take_unblocked_writes`.
  std::vector<waiting_call> take_calls();
  /// Removes and returns the writes that are no longer blocked, in order.
  std::vector<deferred_write> take_unblocked_writes();

private:
  std::vector<waiting_call> calls_;
  std::vector<deferred_write> writes_;
  keys_in_use read_keys_; ///< The keys that the waiting calls have read.
  std::set<kv::session_id> sessions_with_queued_writes_; ///< Sessions that have a queued write.
  log_index lowest_awaited_index_{}; ///< The lowest index that a call waits for.
  std::size_t call_bytes_ = 0;
  std::size_t write_bytes_ = 0;
  std::uint64_t arrival_counter_ = 0;
};

} // namespace quorate::procedures
