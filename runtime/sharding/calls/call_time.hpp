// Pauses between attempts that failed.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>

namespace quorate::calls {

inline constexpr std::uint64_t never = std::numeric_limits<std::uint64_t>::max();

/// The next pause: twice the last one, within bounds.
constexpr std::uint64_t longer_pause(std::uint64_t last_ms, std::uint64_t first_ms,
                                     std::uint64_t longest_ms) noexcept {
  return std::min(std::max(2 * last_ms, first_ms), longest_ms);
}

} // namespace quorate::calls
