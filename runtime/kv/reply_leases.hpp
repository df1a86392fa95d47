// What hosts and the leader agree on about the leases of stored replies with the default retention.
//
// Such a lease is *elastic*: it lasts a day, but the leader ends it early if memory is scarce. The
// leader recognizes it by its id, and derives its age from its remaining time.
//
// Thread safety: constants and pure functions.
#pragma once

#include "quorate/types.hpp"

#include <cstddef>
#include <cstdint>

namespace quorate::kv::reply_leases {

inline constexpr std::uint64_t retention_ms_min = 600'000;
inline constexpr std::uint64_t retention_ms_max = 86'400'000;

/// Returns for how long after its grant a host may fill a lease up to that number of keys. So a
/// quiet host needs few leases, and a busy host's leases can end soon after the minimum retention.
constexpr std::uint64_t use_ms(std::size_t key_count) noexcept {
  return key_count < 256 ? retention_ms_min : retention_ms_min / 8;
}

/// Returns the age of a lease at which its last key has been committed.
constexpr std::uint64_t closed_after_ms(std::size_t key_count) noexcept {
  return use_ms(key_count) + retention_ms_min / 8;
}

inline constexpr std::uint64_t ttl_ms = retention_ms_max + closed_after_ms(0);

/// Returns an id in the range of elastic leases.
constexpr lease_id make_id(std::uint32_t number) noexcept {
  return lease_id{std::uint64_t{0x7265'706c} << 32 | number};
}

} // namespace quorate::kv::reply_leases
