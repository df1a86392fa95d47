// Decides which writes the leader proposes when memory or disk space is scarce. Replicas must apply
// every log entry, so only the leader checks the limits, against its applied state.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "runtime/base/work_budget.hpp"
#include "runtime/kv/commands.hpp"

#include <array>
#include <cstdint>

namespace quorate::machine {

class machine;

/// The reserves from which writes may add data to a full store, by descending priority. A
/// *delivery* is a transaction that deletes or overwrites exactly one existing inbox key.
enum class memory_reserve : std::uint8_t {
  internal_keys, ///< `internal_keys_reserve_bytes`, if only internal keys and erasure notices
                 ///< grow. Writes with a notice may use the first half.
  deliveries,    ///< Half as much, for deliveries that don't enlarge the inboxes.
  fan_out,       ///< Half as much, for deliveries that send more bytes than they consume.
  none,
};

/// Each reserve is charged only with the growth that its own writes have caused. Other data
/// therefore can't use up a reserve, even if that data exceeds the limit. Like the limit, a reserve
/// may be exceeded by the pending writes.
///
/// The charges are local to a node, so a new leader may grant the reserves again. A fixed ceiling
/// above the limit bounds the sum.
///
/// Thread safety: not thread-safe.
class write_admission {
public:
  /// A `limit` of zero means unlimited.
  explicit write_admission(std::uint64_t limit) noexcept : limit_(limit) {}

  /// Returns the reserve to charge for `command`, or `memory_full` if it must not be proposed.
  ///
  /// From three quarters of the limit, a transaction is refused if it adds data and messages, isn't
  /// a delivery, and sends to a set whose inboxes use a sixteenth of the limit.
  ///
  /// From 15/16 of the limit, such a transaction is also refused if it adds a job to a queue whose
  /// completed jobs use a sixteenth of the limit for their names alone.
  ///
  /// At the limit, only these commands are accepted:
  ///
  /// - commands without puts, since clients need deletions and sessions to free memory, but new
  ///   leases only up to `internal_keys_reserve_bytes`;
  /// - puts that don't enlarge any key;
  /// - writes whose currently selected branches free at least as much as they add, up to
  ///   `limits::memory_overshoot_bytes_max` above the limit;
  /// - writes whose `memory_reserve` isn't used up.
  ///
  /// `low_disk` is the error to return while the disks are low on space. The same rule then applies
  /// as if the data had reached the limit, with the smallest reserves. A put that keeps the size of
  /// its key then counts as growth, because it enlarges the log.
  ///
  /// O(1) below three quarters of the limit, else O(size of the command + budget); deleted keys are
  /// scanned only until they offset the puts. A transaction whose comparisons exceed the budget
  /// counts as adding data, but no messages. `padding_bytes` count in addition to the state.
  result<memory_reserve> check(const machine& state, const shared_bytes& command,
                               base::work_budget budget = {}, std::uint64_t padding_bytes = 0,
                               const error& low_disk = {}) const;

  /// Must be called after each applied entry, with the reserve that `check` has returned for the
  /// entry, if any. Memory that any entry frees refills the reserves. O(1).
  void on_applied(const machine& state, memory_reserve reserve, bool is_disk_low = false) noexcept;

private:
  struct capacity;

  result<memory_reserve> check_growth(const machine& state, const shared_bytes& command,
                                      base::work_budget& budget, const capacity& space) const;
  bool is_available(memory_reserve reserve, memory_reserve rank, const machine& state,
                    const capacity& space) const noexcept;

  std::uint64_t limit_;
  std::uint64_t store_bytes_ = 0; ///< The store's `memory_bytes` after the previous entry.
  std::array<std::uint64_t, static_cast<std::size_t>(memory_reserve::none)> charged_bytes_{};
};

/// Returns an upper bound of what applying `command` adds to the store's `memory_bytes`. O(steps).
std::uint64_t memory_growth_max(const shared_bytes& command, const kv::command* decoded = nullptr);

/// Returns whether a put of `command` would create or enlarge a key that has no reserve. O(steps).
bool may_add_user_data(const machine& state, const shared_bytes& command);

} // namespace quorate::machine
