// Maps keys to shards. Processes of all versions and languages rely on this mapping, so it must
// never change.
//
// Thread safety: a pure function.
#pragma once

#include "quorate/shard_hash.hpp"

#include <array>
#include <cstdint>
#include <string_view>

namespace quorate::sharding {

/// 64-bit FNV-1a. O(bytes).
constexpr std::uint64_t fnv1a(std::string_view key) noexcept {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char each : key) {
    hash ^= static_cast<unsigned char>(each);
    hash *= 0x100000001b3;
  }
  return hash;
}

/// The shard of a key under `shard_hash::fnv1a`.
constexpr std::uint32_t shard_of(std::string_view key, std::uint32_t count) noexcept {
  return static_cast<std::uint32_t>(fnv1a(key) % count);
}

/// Returns the key's position in a 32-bit hash space: the upper half of its FNV-1a hash, mixed by
/// MurmurHash3's finalizer. With `shard_hash::mixed`, each shard covers one contiguous range of
/// positions.
constexpr std::uint32_t hash_position_of(std::string_view key) noexcept {
  auto hash = fnv1a(key);
  hash = (hash ^ (hash >> 33)) * 0xff51afd7ed558ccd;
  hash = (hash ^ (hash >> 33)) * 0xc4ceb9fe1a85ec53;
  return static_cast<std::uint32_t>(hash >> 32);
}

/// Which processes may join a shard set (sharding/restriction.hpp). A process that qualifies for a
/// restriction also qualifies for the lower restrictions.
enum class restriction : std::uint8_t {
  none,
  database,          ///< Set by the releases 0.5.0 to 0.7.0.
  evicted_reminders, ///< Set by release 0.7.0.
  sql,
};

inline constexpr std::array all_restrictions{restriction::database, restriction::evicted_reminders,
                                             restriction::sql};

/// The settings on which all processes of a shard set must agree.
struct shard_layout {
  std::uint32_t count = 64;
  shard_hash hash = shard_hash::fnv1a;
  restriction restricted = restriction::none;

  constexpr std::uint32_t shard_of(std::string_view key) const noexcept {
    if (hash == shard_hash::fnv1a)
      return sharding::shard_of(key, count);
    return static_cast<std::uint32_t>(std::uint64_t{hash_position_of(key)} * count >> 32);
  }
};

} // namespace quorate::sharding
