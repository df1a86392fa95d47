// Ends the oldest elastic leases of stored replies (runtime/kv/reply_leases.hpp) while they use too
// much memory. The leader does that, because it knows the memory, and outlives the hosts.
//
// Thread safety: not thread-safe. Complexity: a step visits a bounded number of leases and keys,
// and the last step of a pass sorts the leases.
#pragma once

#include "runtime/driver/store/lease_clock.hpp"
#include "runtime/kv/store.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace quorate::driver {

class reply_shedder {
public:
  /// Continues the current pass over the leases, and at its end makes the surplus expire in
  /// `clock`. `used_bytes` is the memory of all data, and a `limit` of zero means unlimited.
  void step(const kv::store& store, std::uint64_t used_bytes, std::uint64_t limit,
            lease_clock& clock, std::uint64_t now_ms);
  /// Returns the age up to which this leader has removed no reply, and at most a day.
  std::uint64_t retention_ms(std::uint64_t now_ms) const noexcept;

private:
  struct measured_lease {
    lease_id id{};
    std::size_t key_count = 0;
    std::uint64_t memory_bytes = 0;
    std::uint64_t reply_age_ms = 0; ///< No reply of the lease is younger.
  };

  /// Returns true at the end of a pass.
  bool measure(const kv::store& store, const lease_clock& clock, std::uint64_t now_ms);
  void shed(std::uint64_t used_bytes, std::uint64_t limit, lease_clock& clock,
            std::uint64_t now_ms);

  std::vector<measured_lease> current_pass_;  ///< In the order of the ids.
  std::vector<measured_lease> previous_pass_; ///< Likewise.
  lease_id last_visited_{};
  std::uint64_t next_pass_ms_ = 0;
  std::uint64_t shed_at_ms_ = 0;
  std::optional<std::uint64_t> shed_age_ms_; ///< The retention at `shed_at_ms_`.
};

} // namespace quorate::driver
