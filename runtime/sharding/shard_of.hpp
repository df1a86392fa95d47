// Which shard a key belongs to. Part of what processes of all builds and languages agree on: it
// never changes.
//
// Thread safety: a pure function.
#pragma once

#include <cstdint>
#include <string_view>

namespace quorate::sharding {

/// FNV-1a of 64 bits, modulo the number of shards. O(bytes).
constexpr std::uint32_t shard_of(std::string_view key, std::uint32_t count) noexcept {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char each : key) {
    hash ^= static_cast<unsigned char>(each);
    hash *= 0x100000001b3;
  }
  return static_cast<std::uint32_t>(hash % count);
}

} // namespace quorate::sharding
