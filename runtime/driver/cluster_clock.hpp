// The cluster's time: the median of the voters' wall clocks (docs/internals/adr/0063).
//
// The leader adds a probe to a Raft message twice a second, and the peer adds its wall clock to its
// next message. If the missing voters leave several candidates for the median, the one that is
// closest to the previous cluster time wins. So probes and replies also carry that time.
//
// Thread safety: none; owned by the driver. Complexity: O(replicas log replicas) per `update`.
#pragma once

#include "messages/raft.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace quorate::driver {

class cluster_clock {
public:
  static constexpr std::uint64_t probe_interval_ms = 500;
  static constexpr std::uint64_t round_trip_ms_max = 2'000;
  /// How long clocks must disagree before that is reported, or decided without a majority.
  static constexpr std::uint64_t patience_ms = 3'000;
  /// Without a majority, no clock is chosen among clocks that differ by more than this.
  static constexpr std::uint64_t arbitrary_choice_ms_max = 300'000;

  cluster_clock(std::uint64_t tick_ms, std::uint64_t election_timeout_ms) noexcept;

  void set_own_ms(std::uint64_t wall_ms) noexcept {
    own_ms_ = wall_ms;
  }
  void tick(std::uint64_t steady_ms);

  /// Returns a leader's probe for the peer, if one is due.
  raft::clock_reading take_probe(node_id peer);
  void on_probe(node_id leader, const raft::clock_reading& probe);
  /// Returns the reply to the peer's probe, if one is owed.
  raft::clock_reading take_reply(node_id peer);
  void on_reply(node_id peer, const raft::clock_reading& reply);
  /// Determines the time on a leader. Call it after the election, each tick and each reply.
  void update(const raft::configuration& config, node_id self);
  void on_deposed();

  /// Returns whether this node leads, and has recent readings from a majority of the voters.
  bool is_confirmed() const noexcept {
    return is_confirmed_;
  }
  /// Returns whether this node leads, but can't tell which of the voters' clocks is wrong.
  bool is_disputed() const noexcept {
    return !is_confirmed_ && undecided_since_ms_
           && elapsed_ms_ - *undecided_since_ms_ >= patience_ms;
  }
  /// Returns the node's own wall clock, unless it is known to be wrong.
  std::uint64_t now_ms() const noexcept;
  /// On a leader, returns by how many milliseconds each wrong clock of a replica is off. While the
  /// time is disputed, each clock counts as wrong by its distance from the farthest clock.
  std::map<node_id, std::uint64_t> wrong_clocks() const;

private:
  struct peer_clock {
    std::optional<std::uint64_t> wall_ms; ///< The last reading, advanced to the present.
    std::uint64_t read_at_ms = 0;
    std::optional<std::uint64_t> wrong_since_ms;
    bool is_probed = false; ///< In this tick.
  };

  /// Before the first tick, the node hasn't read its clocks.
  bool has_ticked() const noexcept {
    return ticked_steady_ms_ != 0 || ticked_own_ms_ != 0;
  }
  std::optional<std::uint64_t> choose(const std::vector<std::uint64_t>& sorted, std::size_t quorum);

  const std::uint64_t tick_gap_ms_max_;
  const std::uint64_t reading_age_ms_max_;
  std::uint64_t own_ms_ = 0;
  std::uint64_t ticked_own_ms_ = 0;
  std::uint64_t ticked_steady_ms_ = 0;
  std::uint64_t elapsed_ms_ = 1; ///< The time of all other members, and the id of a probe.
  std::optional<std::uint64_t> cluster_ms_;
  std::optional<std::uint64_t> undecided_since_ms_;
  bool is_confirmed_ = false;
  std::map<node_id, peer_clock> peers_; ///< Includes the leader.
  node_id prober_{};
  std::uint64_t unanswered_probe_ = 0;
};

} // namespace quorate::driver
