// The time from which a producer counts the delays of its jobs: its wall clock, corrected by one
// recent reading of the cluster's time. So a producer with a wrong clock starts no job early.
//
// Thread safety: not thread-safe. Complexity: O(1).
#pragma once

#include "runtime/base/wall_clocks.hpp"
#include "runtime/client/corrected_clock.hpp"

#include <cstdint>
#include <optional>

namespace quorate::client_side {

class delay_clock {
public:
  /// Returns nothing if the reading is old, or if the wall clock has stepped since.
  std::optional<std::uint64_t> now_ms(own_clocks now) const noexcept {
    if (!read_at_)
      return std::nullopt;
    const auto age_ms = now.steady_ms - read_at_->steady_ms;
    if (age_ms >= corrected_clock::request_interval_ms
        || !base::clocks_agree(now.wall_ms, read_at_->wall_ms + age_ms))
      return std::nullopt;
    return read_ms_ == read_at_->wall_ms ? now.wall_ms : read_ms_ + age_ms;
  }

  /// Returns the time now. `cluster_ms` is zero if the leader doesn't know the cluster's time.
  std::uint64_t on_reply(std::uint64_t cluster_ms, own_clocks sent, own_clocks now) noexcept {
    const auto latest_ms = cluster_ms + (now.steady_ms - sent.steady_ms);
    const bool is_right = now.wall_ms + base::clock_tolerance_ms >= cluster_ms
                          && now.wall_ms <= latest_ms + base::clock_tolerance_ms;
    read_at_ = now;
    read_ms_ = cluster_ms == 0 || is_right ? now.wall_ms : latest_ms;
    return read_ms_;
  }

private:
  std::optional<own_clocks> read_at_;
  std::uint64_t read_ms_ = 0;
};

} // namespace quorate::client_side
