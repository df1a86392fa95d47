// Classifies free disk space relative to a reserve.
#pragma once

#include "quorate/status.hpp"

#include <cstdint>

namespace quorate::storage {

/// Maps free bytes to `enough`, `low` or `none`. Hysteresis keeps the level from flapping with each
/// sync near a threshold.
///
/// Thread safety: not thread-safe.
class disk_space_gauge {
public:
  /// With a reserve of zero, the level is always `enough`.
  explicit disk_space_gauge(std::uint64_t reserve_bytes) : reserve_bytes_(reserve_bytes) {
    // nop
  }

  /// Updates and returns the free-space level. `wanted_bytes` is space that the node will need
  /// later, in addition to the reserve.
  disk_room update_level(std::uint64_t free_bytes, std::uint64_t wanted_bytes);

  disk_room level() const noexcept {
    return level_;
  }
  /// Returns whether the space that the engine frees late could make the level `low`.
  bool is_scarce() const noexcept {
    return is_scarce_;
  }

private:
  std::uint64_t reserve_bytes_;
  disk_room level_ = disk_room::enough;
  bool is_scarce_ = false;
};

} // namespace quorate::storage
