// When a replica repeats what its leader keeps in memory only.
#pragma once

#include "quorate/types.hpp"

#include <cstdint>
#include <utility>

namespace quorate::driver {

class leader_reminder {
public:
  /// Whether `leader` is to be told now: a new one at once, the same one after `every_ms`. Never
  /// the node itself.
  bool is_due(node_id leader, node_id self, std::uint64_t now_ms, std::uint64_t every_ms) noexcept {
    const bool is_new = std::exchange(last_leader_, leader) != leader;
    if (!leader || leader == self || (!is_new && now_ms - last_sent_ms_ < every_ms))
      return false;
    last_sent_ms_ = now_ms;
    return true;
  }

private:
  node_id last_leader_{};
  std::uint64_t last_sent_ms_ = 0;
};

} // namespace quorate::driver
