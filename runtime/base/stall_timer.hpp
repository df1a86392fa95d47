// Measures how long pending work has made no progress, such as a disk's writes or a follower's
// replication.
#pragma once

#include <cstdint>

namespace quorate::base {

/// Accurate to the interval between calls of `update`. The caller chooses the time unit.
///
/// Thread safety: not thread-safe.
class stall_timer {
public:
  /// Records the current position. Work is pending while `reached` is below `target`.
  void update(std::uint64_t reached, std::uint64_t target, std::uint64_t now) noexcept {
    if (reached < target && reached == reached_)
      return;
    reached_ = reached;
    since_ = now;
  }

  /// Returns the time since the last `update` that saw progress or no pending work.
  std::uint64_t elapsed(std::uint64_t now) const noexcept {
    return now - since_;
  }

private:
  std::uint64_t reached_ = 0;
  std::uint64_t since_ = 0;
};

} // namespace quorate::base
