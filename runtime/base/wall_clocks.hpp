// What nodes and hosts of durable entities agree on about wall clocks (docs/internals/adr/0063).
#pragma once

#include <cstdint>

namespace quorate::base {

/// A wall clock that is this close to the cluster's time is right, and is used as it is.
inline constexpr std::uint64_t clock_tolerance_ms = 5'000;
/// From this level on, every voter reports its wall clock to the leader.
inline constexpr std::uint16_t cluster_time_feature_level = 9;

constexpr std::uint64_t clock_distance_ms(std::uint64_t a_ms, std::uint64_t b_ms) noexcept {
  return a_ms > b_ms ? a_ms - b_ms : b_ms - a_ms;
}

constexpr bool clocks_agree(std::uint64_t a_ms, std::uint64_t b_ms) noexcept {
  return clock_distance_ms(a_ms, b_ms) <= clock_tolerance_ms;
}

} // namespace quorate::base
