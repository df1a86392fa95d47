// Decides whether a follower keeps up with its leader. The detector sees only the effect, so it
// covers every cause: a full disk, a refused snapshot, a slow processor, or a link that passes only
// small messages.
//
// The yardstick is what the leader has applied. So a follower doesn't lag because the whole cluster
// is slow, or because nothing commits.
//
// Thread safety: not thread-safe. Complexity: O(1).
#pragma once

#include "quorate/types.hpp"

#include <algorithm>
#include <cstdint>

namespace quorate::driver {

class lag_detector {
public:
  explicit lag_detector(std::uint64_t election_ticks) noexcept
    : lag_ticks_max_(lag_election_timeouts_max * election_ticks) {
    // nop
  }

  void record_leader_applied(log_index index) noexcept {
    leader_applied_ = std::max(leader_applied_, index);
  }

  /// Counts ticks, so that a pause of the process doesn't look like a lag. The time doesn't count
  /// while the replica has an excuse: it has no leader, is loading, or has no data to serve yet.
  void tick(log_index applied, bool has_excuse) noexcept {
    if (applied >= awaited_) {
      awaited_ = leader_applied_;
      waited_ticks_ = 0;
    } else if (!has_excuse) {
      ++waited_ticks_;
    }
    // A replica that catches up in bursts must not serve between them.
    if (waited_ticks_ >= (is_lagging() ? lag_ticks_max_ / 2 : lag_ticks_max_))
      recovery_ticks_left_ = lag_ticks_max_;
    else if (is_lagging())
      --recovery_ticks_left_;
  }

  bool is_lagging() const noexcept {
    return recovery_ticks_left_ != 0;
  }

private:
  static constexpr std::uint64_t lag_election_timeouts_max = 2;

  const std::uint64_t lag_ticks_max_;
  log_index leader_applied_{};
  log_index awaited_{}; ///< The value of `leader_applied_` when the current measurement began.
  std::uint64_t waited_ticks_ = 0;
  std::uint64_t recovery_ticks_left_ = 0;
};

} // namespace quorate::driver
