// What space the disks of this node and of its peers have left, as far as this node has heard
// (docs/adr/0015).
//
// A peer says it with each of its messages of consensus, so what is known is as old as the last one
// that arrived. A peer that was never heard is taken to have enough.
#pragma once

#include "quorate/status.hpp"
#include "messages/raft.hpp"
#include "runtime/membership/nodes_config.hpp"

#include <cstdint>
#include <map>
#include <vector>

namespace quorate::driver {

/// Thread safety: none. Bounded by the replicas of the active configuration. Complexity: O(log
/// replicas), and O(1) where every disk has enough.
class disk_space {
public:
  disk_room local() const noexcept {
    return local_;
  }
  void set_local(disk_room space, std::uint64_t now_ms) noexcept;

  /// A peer has sent what room its disk has. It counts if `active` names that replica.
  void set_peer(const raft::configuration& active, const raft::replica& from, disk_room space);
  /// What replicas said that `active` doesn't name is forgotten.
  void retain_peers_in(const raft::configuration& active);

  /// Whether that peer has enough.
  bool has_enough(node_id peer) const {
    return short_of_space_.count(peer) == 0;
  }
  /// Whether a quorum of the voters of `active` has space for what is proposed: it could be
  /// committed without any of those whose disks are almost full.
  bool quorum_has_enough(const raft::configuration& active, node_id self) const;
  /// Nobody is known to have less than enough.
  bool all_have_enough() const noexcept {
    return local_ == disk_room::enough && short_of_space_.empty();
  }
  /// Voters of `active` that haven't enough, ascending.
  std::vector<node_id> voters_low_on_space(const raft::configuration& active, node_id self) const;
  /// The same voters by name, as a client is told.
  error full_error(const raft::configuration& active, node_id self,
                   const membership::nodes_config& nodes) const;

  // -- a leader whose own disk is almost full hands over ------------------------------------------

  /// There are many attempts, because whoever could take over may be away, or full as well.
  bool handover_due(std::uint64_t now_ms) const noexcept {
    return local_ != disk_room::enough && now_ms >= next_handover_ms_;
  }
  /// The next attempt is due after two election timeouts, then after twice as long, and so on: each
  /// of those that found a successor holds up changes of members for an election timeout.
  void record_handover_attempt(bool found, std::uint64_t now_ms,
                               std::uint64_t election_timeout_ms) noexcept;

private:
  disk_room local_ = disk_room::enough;
  std::map<node_id, raft::replica> short_of_space_; ///< Peers that haven't enough.
  std::uint64_t next_handover_ms_ = 0;              ///< When the next attempt is due.
  std::uint32_t handovers_ = 0; ///< Attempts that found a successor, since the space changed.
};

} // namespace quorate::driver
