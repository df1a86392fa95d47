// A leader whose disk hangs, while its process and its network are fine (hashicorp/raft #503).
//
// No other node would notice: its heartbeats arrive, and the disks of the others commit what it
// proposes. But it can't apply what its own disk hasn't stored, so no caller is answered. An entry
// that is committed and not on the leader's own disk proves that only this disk is slow: a quorum
// has committed without it. So the leader hands over, and steps down if nobody takes over. Where
// each quorum needs its disk there is no such entry, and it goes on leading: a sole voter, or one
// of the last two of three.
//
// A node whose disk hangs can't store a vote either, so it neither campaigns nor grants pre-votes
// until its disk has answered.

#include "runtime/base/mutants.hpp"
#include "runtime/raft/core.hpp"

namespace quorate::raft {

bool core::is_disk_stuck() const noexcept {
  return disk_stall_.elapsed(now_) >= disk_stuck_timeouts * options_.election_ticks
         && !mutated(mutant::hung_disk_leads);
}

bool core::stalls_commits() const noexcept {
  return is_disk_stuck() && commit_ > persistence_.durable();
}

/// Returns false if it doesn't lead any more.
bool core::step_down_if_disk_stalls(leader& self) {
  if (!stalls_commits())
    return true;
  // A handover was tried for an election timeout.
  if (disk_stall_.elapsed(now_) > (disk_stuck_timeouts + 1) * options_.election_ticks) {
    become_follower(hard_state_.current_term, replica{});
    return false;
  }
  if (self.transferring)
    return true;
  const progress* best = nullptr;
  for (const auto& [id, peer] : self.peers)
    if (is_transfer_candidate(peer) && peer.match() > persistence_.durable()
        && peer.ticks_since_contact(now_) < options_.election_ticks
        && (best == nullptr || peer.match() > best->match()))
      best = &peer;
  if (best != nullptr)
    self.transferring = handover{best->peer(), now_};
  return true;
}

} // namespace quorate::raft
