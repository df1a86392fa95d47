// Decides when a set's states leave the store before `evict_after`. An early eviction shrinks the
// replica lag that a failover of the database tolerates, so it has to free a noticeable share of
// the memory.
//
// Thread safety: pure functions.
#pragma once

#include "messages/store.hpp"

#include <algorithm>
#include <cstdint>

namespace quorate::durable {

/// Up to this share of the memory limit, no state is evicted early.
inline constexpr std::uint32_t relaxed_percent_max = 59;

/// Estimates the memory of keys in the store, whose keys and values have `bytes` together.
constexpr std::uint64_t stored_memory(std::uint64_t keys, std::uint64_t bytes) noexcept {
  constexpr std::uint64_t bytes_per_key = 150;
  return bytes + keys * bytes_per_key;
}

/// Returns how much of the `stored_memory` of a set's resident states is to be evicted early. From
/// 60 % of the limit on, a set may keep a quarter of the free memory, and at least 0.5 % of the
/// limit.
inline std::uint64_t bytes_to_evict_early(const kv::store_state& store,
                                          std::uint64_t resident_bytes) noexcept {
  const std::uint64_t percent = store.memory_percent;
  if (percent <= relaxed_percent_max)
    return 0;
  const auto one_percent = stored_memory(store.key_count, store.key_value_bytes) / percent;
  const auto free_bytes = one_percent * (100 - std::min<std::uint64_t>(percent, 100));
  const auto kept_bytes = std::min(resident_bytes, std::max(free_bytes / 4, one_percent / 2));
  return std::min(resident_bytes - kept_bytes, one_percent * (percent - relaxed_percent_max));
}

/// Returns the share of the limit up to which a rewrite brings evicted states into a store that had
/// `percent` at its start. By then, the hosts evict those states early.
constexpr std::uint32_t rewrite_percent_max(std::uint32_t percent) noexcept {
  constexpr std::uint32_t percent_min = 70; // Backpressure starts at 75 %.
  return std::max(percent_min, (std::min(percent, 99U) + 101) / 2);
}

} // namespace quorate::durable
