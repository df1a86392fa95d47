// Virtual time.
#pragma once

#include <algorithm>
#include <chrono>
#include <string>

namespace quorate::simulated {

using namespace std::chrono_literals;

/// A duration, or the time since the start of the seed.
using nanos = std::chrono::nanoseconds;

/// A deadline from this value on never expires. Sums of a few such values don't overflow.
inline constexpr nanos forever = 24h * 365 * 50;

/// The initial readings of the clocks. The wall clock starts on 2030-01-01 at 00:00 UTC.
inline constexpr nanos monotonic_start = 1'000s;
inline constexpr nanos wall_start = 1'893'456'000s;

/// Converts a user's duration without overflow.
inline nanos saturate(std::chrono::milliseconds duration) {
  constexpr auto limit = std::chrono::duration_cast<std::chrono::milliseconds>(forever);
  return std::clamp(duration, -limit, limit);
}

/// Formats a non-negative duration as "12.345 s".
inline std::string seconds_text(nanos duration) {
  return std::to_string(duration / 1s) + '.' + std::to_string(1'000 + duration % 1s / 1ms).substr(1)
         + " s";
}

} // namespace quorate::simulated
