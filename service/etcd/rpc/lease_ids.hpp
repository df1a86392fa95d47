// Generates lease ids for clients that do not choose their own.
#pragma once

#include <quorate/types.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>

namespace quorate::etcd {

/// An id combines the time in microseconds with the low bits of the member id. Ids increase, so
/// leases that expire together are listed in grant order. They are positive as signed integers, and
/// far above the small ids that clients choose.
///
/// Thread safety: all methods may be called from any thread.
class lease_ids {
public:
  lease_id next(std::uint64_t member) noexcept {
    using namespace std::chrono;
    const auto now = duration_cast<microseconds>(system_clock::now().time_since_epoch()).count();
    auto before = last_timestamp_us_.load();
    auto count = before;
    do
      count = std::max(before + 1, now > 0 ? static_cast<std::uint64_t>(now) : 0);
    while (!last_timestamp_us_.compare_exchange_weak(before, count));
    return lease_id{id_min + (count * member_id_modulus + member % member_id_modulus) % id_min};
  }

private:
  static constexpr std::uint64_t member_id_modulus = 1'024;
  static constexpr std::uint64_t id_min = std::uint64_t{1} << 62U;

  std::atomic<std::uint64_t> last_timestamp_us_{0};
};

} // namespace quorate::etcd
