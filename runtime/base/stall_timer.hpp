// For how long something has made no progress although it has work: a disk with its writes, a
// follower with the log.
#pragma once

#include <cstdint>

namespace quorate::base {

/// Polled: as exact as the polling interval. The unit of time is the caller's.
///
/// Thread safety: none.
class stall_timer {
public:
  /// The position is `reached`, and the work ends at `wanted`.
  void update(std::uint64_t reached, std::uint64_t target, std::uint64_t now) noexcept {
    if (reached < target && reached == reached_)
      return;
    reached_ = reached;
    since_ = now;
  }

  /// Since the last progress. Zero if there was no work at the last `update`.
  std::uint64_t elapsed(std::uint64_t now) const noexcept {
    return now - since_;
  }

private:
  std::uint64_t reached_ = 0;
  std::uint64_t since_ = 0;
};

} // namespace quorate::base
