// Returns the memory of deleted data to the allocator, and tells the proposer how much of that
// memory is still resident (docs/internals/adr/0050).
//
// The store knows an upper bound of its *garbage*: compacted events, and holes between live
// allocations. The process's resident memory is another upper bound. Only the smaller bound counts,
// so neither an embedding service's memory nor released pages delay writes by themselves.
//
// Thread safety: none; owned by the driver. `tick` and `used_bytes` require a log.
#pragma once

#include "runtime/driver/store/scan_service.hpp"
#include "runtime/driver/store/store_context.hpp"

#include <cstdint>

namespace quorate::driver {

class memory_reclaimer {
public:
  memory_reclaimer(store_context node, const scan_service& scans) : node_(node), scans_(scans) {}

  /// Returns whether the resident memory matters now.
  bool needs_measurement() const;
  void set_resident_bytes(std::uint64_t bytes) noexcept {
    resident_bytes_ = bytes;
  }
  /// Returns the resident garbage beyond `options::tolerated_garbage_bytes`. O(1).
  std::uint64_t reclaimable_bytes() const;
  /// Returns the allocator's padding, as far as the process's allowance can't absorb it. It counts
  /// like data, because it can't be reclaimed. O(1).
  std::uint64_t excess_padding_bytes() const;
  /// Returns `machine::memory_bytes` plus `excess_padding_bytes`.
  std::uint64_t used_bytes() const;

  /// Takes a step, so that an idle store releases memory too.
  void tick();
  /// Returns whether writes wait for a defragmentation, which then doesn't wait for ticks.
  bool has_work() const;
  /// Takes a further step while writes wait for memory.
  void advance();

private:
  std::uint64_t garbage_bytes() const;
  std::uint64_t intolerable_part(std::uint64_t bytes_max, std::uint64_t baseline_bytes) const;
  bool is_urgent() const;
  bool should_defragment() const;

  store_context node_;
  const scan_service& scans_;
  std::uint64_t resident_bytes_ = 0;
};

} // namespace quorate::driver
