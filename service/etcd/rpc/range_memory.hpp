// Decides how large a range may be, so that its response fits into the process's free memory.
//
// Thread safety: may be called from any thread.
#pragma once

#include "platform/process_memory.hpp"

#include <algorithm>
#include <cstdint>

namespace quorate::etcd {

/// The port's allowance covers a range of this size, so such a range is never refused.
inline constexpr std::uint64_t small_range_bytes_max = std::uint64_t{16} << 20;

/// Reading and encoding a range takes twice its size. Converting the response to JSON takes 3.3
/// times its size in addition. Both percentages include a margin.
inline constexpr std::uint64_t range_memory_percent = 250;
inline constexpr std::uint64_t json_memory_percent = 400;

/// Reads a file, so it is too slow for every request.
inline std::uint64_t largest_range_bytes(std::uint64_t memory_percent) {
  static const auto limit = platform::process_memory_limit_bytes();
  return std::max(platform::free_memory_bytes(limit).value_or(UINT64_MAX) / memory_percent * 100,
                  small_range_bytes_max);
}

} // namespace quorate::etcd
