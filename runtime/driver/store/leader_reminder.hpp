// A timer for followers that periodically resend information to the leader, because the leader
// keeps that information only in memory.
#pragma once

#include "quorate/types.hpp"

#include <cstdint>
#include <utility>

namespace quorate::driver {

class leader_resend_timer {
public:
  /// Returns whether to send now: immediately to a new leader, and every `every_ms` to the same
  /// leader. A leader never sends to itself.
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
