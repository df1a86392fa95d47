// Calls of procedures that wait at the leader until an entry is applied, and the writes that wait
// behind them.
//
// Whatever would write a key that a waiting call has read stands back until that call has run: else
// a key that is written all the time would never be certain, and the call would starve. Nothing
// stands back for what came after it, so writes don't starve either.
//
// Thread safety: none; one owner. Complexity: O(log keys) for each key, and O(all that wait) to
// take some.
#pragma once

#include "quorate/bytes.hpp"
#include "messages/controller.hpp"
#include "messages/procedure.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/procedures/footprint.hpp"

#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

namespace quorate::procedures {

/// For a procedure that is not retried after a failover. Before such a procedure runs, its session
/// gets a provisional failure, which is the reply that a later leader finds.
enum class start_record : std::uint8_t { none, proposed, committed };

struct waiting_call {
  membership::request_token token{};
  kv::procedure_request request;
  key_set reads;             ///< Of its last run.
  log_index awaited_index{}; ///< It runs when that is applied.
  std::uint64_t arrival = 0; ///< Its place in the backlog; 0: it hasn't had one.
  principal caller{};
  start_record start = start_record::none;
};

struct held_write {
  membership::request_token token{};
  kv::write_id name;
  shared_bytes command;
  key_set writes;
  std::uint64_t arrival = 0;
  principal caller{};
};

class backlog {
public:
  /// Writes wait only while a call does.
  bool empty() const noexcept {
    return calls_.empty();
  }
  /// Nothing more is to be added.
  bool is_full() const noexcept;
  /// Whether some call may run.
  bool is_due(log_index applied) const noexcept {
    return !calls_.empty() && due_at_ <= applied;
  }

  /// Until when calls wait that have read some of these keys; 0: none has.
  log_index blocked_until(const key_set& keys) const {
    return read_keys_.marked_until(keys);
  }
  /// Whether it has to wait: for a call, or because an earlier write of its session does.
  bool blocks(const held_write& write) const;

  void add(waiting_call call);
  void add(held_write write);

  /// All calls, in order. Those that still have to wait are added again in this order, and then
  /// `take_free_writes` is due.
  std::vector<waiting_call> take_calls();
  /// The writes that nothing holds back any more, in order.
  std::vector<held_write> take_unblocked_writes();

private:
  std::vector<waiting_call> calls_;
  std::vector<held_write> writes_;
  marked_keys read_keys_;             ///< What the calls have read.
  std::set<kv::session_id> sessions_; ///< Of the writes.
  log_index due_at_{};                ///< The first `until` of the calls.
  std::size_t call_bytes_ = 0;
  std::size_t write_bytes_ = 0;
  std::uint64_t arrivals_ = 0;
};

} // namespace quorate::procedures
