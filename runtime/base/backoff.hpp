// Exponential backoff. Callers add jitter where many processes may retry together.
//
// Thread safety: pure functions.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace quorate::base {

/// The bounds of a delay that doubles with each failure.
struct backoff {
  std::uint64_t initial_delay_ms = 0;
  std::uint64_t max_delay_ms = 0;

  /// Returns the delay that follows `previous_ms`, which is zero before the first failure.
  constexpr std::uint64_t next_delay_ms(std::uint64_t previous_ms) const noexcept {
    if (previous_ms > max_delay_ms / 2)
      return max_delay_ms;
    return std::min(std::max(2 * previous_ms, initial_delay_ms), max_delay_ms);
  }

  constexpr std::chrono::milliseconds next_delay(
    std::chrono::milliseconds previous) const noexcept {
    return std::chrono::milliseconds{next_delay_ms(static_cast<std::uint64_t>(previous.count()))};
  }

  /// Returns the delay after this many consecutive failures.
  constexpr std::uint64_t delay_after_failures(std::uint64_t failures) const noexcept {
    constexpr std::uint64_t doublings_max = 64;
    std::uint64_t delay_ms = 0;
    for (auto left = std::min(failures, doublings_max); left > 0; --left)
      delay_ms = next_delay_ms(delay_ms);
    return delay_ms;
  }
};

} // namespace quorate::base
