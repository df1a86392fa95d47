#include "runtime/storage/disk_space_gauge.hpp"

namespace quorate::storage {

disk_room disk_space_gauge::update_level(std::uint64_t free_bytes, std::uint64_t wanted_bytes) {
  // The level improves only when free space exceeds the threshold by a quarter of the reserve.
  const auto hysteresis = [this](disk_room below) {
    return level_ >= below && reserve_bytes_ != 0 ? reserve_bytes_ / 4 : 0;
  };
  if (free_bytes < reserve_bytes_ / 2 + hysteresis(disk_room::none))
    level_ = disk_room::none;
  else if (reserve_bytes_ != 0
           && free_bytes < reserve_bytes_ + wanted_bytes + hysteresis(disk_room::low))
    level_ = disk_room::low;
  else
    level_ = disk_room::enough;
  constexpr std::uint64_t scarce_reserves = 3;
  is_scarce_ = reserve_bytes_ != 0 && free_bytes < scarce_reserves * reserve_bytes_ + wanted_bytes;
  return level_;
}

} // namespace quorate::storage
