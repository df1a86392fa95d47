// Measures how long pending work has made no progress, such as a disk's writes or a follower's
// replication.
#pragma once

#include <cstdint>

namespace quorate::base {

/// Measures the time without progress. The resolution is the interval between calls of
/// `record_position`. The caller chooses the time unit.
///
/// Thread safety: not thread-safe.
class stall_timer {
public:
  /// Records the current position. Work is pending while `reached` is below `target`.
  void record_position(std::uint64_t reached, std::uint64_t target, std::uint64_t now) noexcept {
    if (reached < target && reached == last_position_)
      return;
    last_position_ = reached;
    last_progress_time_ = now;
  }

  /// Returns the time since the last `record_position` that saw progress or no pending work.
  std::uint64_t time_without_progress(std::uint64_t now) const noexcept {
    return now - last_progress_time_;
  }

private:
  std::uint64_t last_position_ = 0;
  std::uint64_t last_progress_time_ = 0;
};

} // namespace quorate::base
