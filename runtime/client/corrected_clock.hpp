// The cluster's time in a client process (docs/internals/adr/0063). It is the process's wall clock
// while that agrees with the leader's last reply, and otherwise that reply plus the steady time
// since then. So a step of the wall clock has no effect until the cluster confirms it.
//
//   if (corrected.start_request(now))
//     corrected.on_reply(reply_to(feature_level_request()), later);
//
// Thread safety: not thread-safe. Complexity: O(1).
#pragma once

#include "messages/queue.hpp"

#include <cstdint>
#include <optional>

namespace quorate::client_side {

/// Readings of the process's own clocks.
struct own_clocks {
  std::uint64_t steady_ms = 0;
  std::uint64_t wall_ms = 0;
};

class corrected_clock {
public:
  static constexpr std::uint64_t request_interval_ms = 30'000;
  /// A slower reply can confirm the wall clock, but is too vague to replace it.
  static constexpr std::uint64_t round_trip_ms_max = 1'000;
  /// A leader's first reply after a pause may be stale. So a time that neither the wall clock nor
  /// the earlier replies support needs a second reply, this much later.
  static constexpr std::uint64_t confirmation_ms = 1'000;

  /// Returns whether to send a request now. Call it about once a second.
  bool start_request(own_clocks now);
  /// Takes null after a failure.
  void on_reply(const kv::queue_list_reply* reply, own_clocks now);

  /// Until this is true, `now_ms` is the unchecked wall clock.
  bool is_set() const noexcept {
    return adopted_.has_value();
  }
  std::uint64_t now_ms(own_clocks now) const noexcept;
  /// Returns by how much the wall clock was wrong at the last reply, or zero if it was right.
  std::uint64_t error_ms() const noexcept {
    return error_ms_;
  }

private:
  struct fixed_point {
    std::uint64_t steady_ms = 0;
    std::uint64_t cluster_ms = 0;

    std::uint64_t advanced_to(own_clocks now) const noexcept {
      return cluster_ms + (now.steady_ms - steady_ms);
    }
  };

  void adopt(std::uint64_t cluster_ms, own_clocks now);

  std::optional<fixed_point> adopted_;
  std::optional<fixed_point> candidate_;
  std::uint64_t sent_ms_ = 0;
  std::uint64_t error_ms_ = 0;
  bool is_requesting_ = false;
  bool is_in_doubt_ = true; ///< The last reply hasn't confirmed the wall clock.
};

} // namespace quorate::client_side
