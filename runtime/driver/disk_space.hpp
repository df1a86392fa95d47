// Tracks the free disk space of this node and of its peers (docs/internals/adr/0015).
//
// Peers report their free space in every Raft message, so a value is as old as the peer's last
// message. A peer that has never reported is assumed to have enough.
#pragma once

#include "quorate/status.hpp"
#include "messages/raft.hpp"
#include "runtime/membership/nodes_config.hpp"

#include <cstdint>
#include <map>
#include <vector>

namespace quorate::driver {

/// Thread safety: not thread-safe. Bounded by the replicas of the active configuration. Complexity:
/// O(log replicas), and O(1) while every disk has enough space.
class disk_space {
public:
  disk_room local_space() const noexcept {
    return local_space_;
  }
  void set_local_space(disk_room space, std::uint64_t now_ms) noexcept;

  /// Records the free space that a peer reported. A report of low space is ignored unless the peer
  /// belongs to the `active` Raft configuration.
  void set_peer_space(const raft::configuration& active, const raft::replica& from,
                      disk_room space);
  /// Discards the reports of replicas that are not in `active`.
  void prune_removed_peers(const raft::configuration& active);

  bool has_enough_space(node_id peer) const {
    return peers_low_on_space_.count(peer) == 0;
  }
  bool is_full(node_id peer) const {
    const auto report = peers_low_on_space_.find(peer);
    return report != peers_low_on_space_.end() && report->second.space == disk_room::none;
  }
  /// Returns whether the voters with enough space form a quorum of `active`, so that a proposal can
  /// commit without the almost full disks.
  bool quorum_has_enough_space(const raft::configuration& active, node_id self) const;
  /// Returns whether this node and a quorum of `active` still accept entries.
  bool quorum_has_reserve(const raft::configuration& active, node_id self) const;
  /// Returns whether no disk is known to be low on space.
  bool all_have_enough_space() const noexcept {
    return local_space_ == disk_room::enough && peers_low_on_space_.empty();
  }
  /// Returns the voters of `active` that are low on space, sorted by id.
  std::vector<node_id> voters_low_on_space(const raft::configuration& active, node_id self) const;
  /// Returns the `storage_full` error for clients, which names the voters that are low on space.
  error make_storage_full_error(const raft::configuration& active, node_id self,
                                const membership::nodes_config& nodes) const;

  // -- leadership transfer when the local disk is almost full -------------------------------------

  /// Returns whether the leader should attempt a transfer now. Attempts repeat, because the other
  /// voters may be down or full too.
  bool is_leader_transfer_due(std::uint64_t now_ms) const noexcept {
    return local_space_ != disk_room::enough && now_ms >= next_leader_transfer_ms_;
  }
  /// Schedules the next attempt to transfer leadership, two election timeouts from now. The delay
  /// doubles with each attempt that found a successor, because a transfer blocks membership changes
  /// for an election timeout.
  void record_leader_transfer_attempt(bool found_successor, std::uint64_t now_ms,
                                      std::uint64_t election_timeout_ms) noexcept;

private:
  struct peer_report {
    raft::replica peer;
    disk_room space = disk_room::low;
  };

  disk_room local_space_ = disk_room::enough;
  std::map<node_id, peer_report> peers_low_on_space_;
  std::uint64_t next_leader_transfer_ms_ = 0; ///< When the next leadership transfer attempt is due.
  /// Number of leadership transfers started since `local_space_` was last set. Determines the
  /// backoff.
  std::uint32_t leader_transfer_attempts_ = 0;
};

} // namespace quorate::driver
