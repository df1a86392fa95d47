// Handles a leader whose disk is stuck while its process and network are healthy (hashicorp/raft
// #503).
//
// Other nodes can't detect a leader's stuck disk: heartbeats still arrive, and the followers alone
// can commit proposals. But the leader can't apply entries it hasn't stored, so no client gets a
// reply. An entry that is committed but not locally durable proves that a quorum works without this
// disk. The leader then transfers leadership, and steps down if that fails. If every quorum needs
// the leader's disk, as with a sole voter, no such entry exists and the node keeps leading.
//
// A node with a stuck disk can't store a vote either, so it neither campaigns nor grants pre-votes
// until the disk recovers.

#include "runtime/base/mutants.hpp"
#include "runtime/raft/core.hpp"

namespace quorate::raft {

bool core::is_disk_stuck() const noexcept {
  return disk_stall_timer_.time_without_progress(now_tick_)
           >= disk_stuck_election_timeouts * options_.election_ticks
         && !mutated(mutant::hung_disk_leads);
}

bool core::stuck_disk_blocks_apply() const noexcept {
  return is_disk_stuck() && commit_ > persistence_.durable_index();
}

/// Transfers leadership if the stuck disk blocks committed entries, and steps down if the transfer
/// fails. Returns false if the leader has stepped down.
bool core::step_down_if_disk_stalls(leader& self) {
  if (!stuck_disk_blocks_apply())
    return true;
  // Step down if the leadership transfer hasn't succeeded within an election timeout.
  if (disk_stall_timer_.time_without_progress(now_tick_)
      > (disk_stuck_election_timeouts + 1) * options_.election_ticks) {
    become_follower(hard_state_.current_term, replica{});
    return false;
  }
  if (self.active_transfer)
    return true;
  const progress* best = nullptr;
  for (const auto& [id, peer] : self.peers)
    if (is_transfer_candidate(peer) && peer.match() > persistence_.durable_index()
        && peer.ticks_since_contact(now_tick_) < options_.election_ticks
        && (best == nullptr || peer.match() > best->match()))
      best = &peer;
  if (best != nullptr)
    self.active_transfer = leadership_transfer{best->peer(), now_tick_};
  return true;
}

} // namespace quorate::raft
