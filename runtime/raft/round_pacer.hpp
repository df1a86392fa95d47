// Decides when a leader releases new entries for replication. A round, which is the entries that
// are released together, costs each member a sync and several wake-ups, whatever its size.
//
// After a round has committed, its clients usually send their next writes. So the next round waits
// until it has as many entries as were pending at that commit, but no longer than the committed
// round took. A lone writer never waits (ADR 52).
//
// Thread safety: not thread-safe. Complexity: O(1).
#pragma once

#include "quorate/types.hpp"

#include <cstdint>
#include <optional>

namespace quorate::raft {

class round_pacer {
public:
  /// Returns the last index that may be sent.
  log_index released() const noexcept {
    return released_;
  }
  /// Releases the entries through `last` if their round is due.
  void update(log_index last, log_index commit, std::uint64_t now_us) noexcept;
  /// Releases the entries through `last` unconditionally.
  void release(log_index last, std::uint64_t now_us) noexcept;
  /// Returns when `update` releases the waiting entries, unless they wait for a commit.
  std::optional<std::uint64_t> due_us(log_index last) const noexcept {
    return last > released_ ? hold_until_us_ : std::nullopt;
  }

private:
  log_index released_{};
  log_index before_round_{}; ///< The index before the last round.
  std::uint64_t released_us_ = 0;
  std::uint64_t expected_entries_ = 0;
  std::optional<std::uint64_t> hold_until_us_ = 0; ///< Unset while the last round is uncommitted.
};

} // namespace quorate::raft
