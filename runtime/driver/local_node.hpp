// A node's identity, clocks and role, and its knowledge of the other nodes.
//
// The driver updates this state. The store services can't access it directly: `store_context`
// exposes the part that they need.
//
// Thread safety: none; owned by the driver.
#pragma once

#include "runtime/driver/cluster_clock.hpp"
#include "runtime/driver/disk_space.hpp"
#include "runtime/driver/leader_contact.hpp"
#include "runtime/driver/leadership.hpp"
#include "runtime/driver/options.hpp"
#include "runtime/driver/outsider.hpp"
#include "runtime/driver/replica.hpp"
#include "runtime/driver/senders.hpp"
#include "runtime/membership/bootstrapper.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::driver {

struct local_node {
  local_node(options config, const base::random& rng, std::uint64_t start_ms);

  /// Not copyable or movable: `outsider` and `replica` refer to `settings`.
  local_node(const local_node&) = delete;
  local_node& operator=(const local_node&) = delete;

  raft::replica self() const noexcept {
    return {marker.id, marker.storage};
  }

  /// Returns whether the node is the leader, and has established its leadership.
  bool leads() const noexcept {
    return leadership && leadership->established();
  }

  /// Returns whether the node is the leader, and has applied an entry of its own term.
  bool has_applied_own_term() const noexcept {
    return leadership && replica->state.applied().entry_term == leadership->elected_term();
  }

  std::uint64_t election_timeout_ms() const noexcept {
    return settings.consensus.election_ticks * settings.tick_ms;
  }

  /// Returns the best known address of a node, or an empty string.
  std::string address_of(node_id id) const;
  bool knows_address(const std::string& address) const;

  /// Returns the error that redirects a client, with a leader hint if a leader is known.
  error not_leader() const;

  /// Adds the address of a member that isn't stopping, because the client may know no such member.
  error redirect_to_staying_member(error reason) const;

  membership::join_request make_heartbeat(boot_number boot) const;
  membership::node_news own_info(boot_number boot) const;
  /// Returns whether this node's record in the nodes config has an outdated address, version or
  /// label. If so, the node sends heartbeats until the leader updates the record. Always false on
  /// the leader, which notifies its controller directly.
  bool is_own_record_outdated(boot_number boot) const;

  /// Returns the addresses of the other members and learners that this node knows.
  std::set<std::string> replica_addresses() const;
  /// Returns the followers once, as soon as a restarted node knows them. They have no other contact
  /// with this node, so a later leader would rely on the shutdown notice of the previous process.
  std::set<std::string> take_followers_to_greet();
  /// Updates `last_waiting_node`.
  void record_waiting_node(const membership::join_request& heartbeat);

  void update_entry_acceptance() {
    if (replica != nullptr)
      replica->update_core(space.local_space());
  }

  // -- queries that require a log -----------------------------------------------------------------

  /// Returns the timestamp for a new log entry.
  std::uint64_t log_time_ms() const;

  /// Returns the heartbeat interval for outsiders. It grows with the cluster, so that the leader
  /// receives at most `heartbeats_per_second_max` in total.
  std::uint64_t heartbeat_ms() const;

  /// Returns the candidates for a leadership transfer, best first. Peers that aren't stopping are
  /// preferred, then peers that are neither stalled nor behind, then peers with enough free space,
  /// then peers with the longest log. A sound disk has enough free space, and keeps up.
  std::vector<node_id> successors(bool only_sound_disks) const;

  /// Advances the `level_gate` of a leader whose leadership isn't established. Returns the change
  /// to propose, if any; may start a leadership transfer.
  std::optional<membership::delta> tick_level_gate();

  /// Returns a report for the controller that lists the nodes that are stopping or have shut down.
  membership::nodes_seen make_shutdown_report(bool is_stopping);

  /// Determines the cluster's time, if the node is the leader.
  void update_cluster_time() {
    if (leadership && replica != nullptr)
      wall_clock.update(replica->core.active_config(), marker.id);
  }
  /// On the leader, returns by how many seconds each wrong clock is off, by the replica's name.
  std::map<std::string, std::uint64_t> wrong_clocks() const;

  /// Returns the error for proposals while disk space is low, or `none`.
  error check_disk_space() const;
  /// Returns whether an entry can still commit although disks are low on space.
  bool can_use_disk_reserve() const {
    return space.quorum_has_reserve(replica->core.active_config(), marker.id);
  }

  // -- identity and clocks ------------------------------------------------------------------------

  options settings;
  storage::marker marker;
  storage::floor floor;
  std::uint64_t now_ms;
  /// Elapsed time without process pauses and clock jumps, so that a local pause neither expires
  /// leases nor makes peers look unresponsive.
  std::uint64_t awake_ms = 0;
  cluster_clock wall_clock{settings.tick_ms, election_timeout_ms()};

  // -- loading ------------------------------------------------------------------------------------

  /// A log that waits for its snapshot to be loaded, before the node starts a replica with it.
  struct startup_log {
    raft::boot_state log;
    state_loader loader;
  };

  /// Returns the loader of the replica or of `unstarted_log`, or null.
  const state_loader* snapshot_loader() const noexcept;
  state_loader* snapshot_loader() noexcept {
    return const_cast<state_loader*>(std::as_const(*this).snapshot_loader());
  }
  /// Returns whether the node has a replica that can serve clients. A leader serves even with a
  /// slow disk, because no other node could serve its requests.
  bool can_serve() const noexcept;

  disk_io io;
  discarded_stores discarded;
  std::optional<startup_log> unstarted_log; ///< The node is offline while this is set.

  // -- role ---------------------------------------------------------------------------------------

  membership::bootstrapper bootstrapper;
  quorate::driver::outsider outsider;
  std::unique_ptr<quorate::driver::replica> replica;     ///< Null while the node has no log.
  std::optional<quorate::driver::leadership> leadership; ///< Set while the core is the leader.

  // -- other nodes --------------------------------------------------------------------------------

  leader_contact last_leader_contact;
  /// The last node that could take this node's vote, and that asked this node for the leader.
  struct {
    node_id id{};
    std::uint64_t received_ms = 0;
  } last_waiting_node;
  bool has_greeted_followers = false;
  peer_processes processes;
  disk_space space; ///< Free space of the local disk and of the peers' disks.
};

} // namespace quorate::driver
