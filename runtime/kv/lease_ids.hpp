// Generates the ids of the leases that quorate grants to itself and to its clients.
//
// Thread safety: a pure function.
#pragma once

#include "quorate/types.hpp"

#include <cstdint>

namespace quorate::kv {

/// Like etcd's ids, the result is positive as a signed number, and above the small ids that
/// applications choose by hand.
inline lease_id random_lease_id(std::uint64_t random_bits) {
  constexpr auto low = (std::uint64_t{1} << 53) + 1;
  constexpr auto high = std::uint64_t{1} << 63;
  return lease_id{low + random_bits % (high - low)};
}

} // namespace quorate::kv
