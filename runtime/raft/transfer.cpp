// Leadership transfer (thesis, 3.10).

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/raft/core.hpp"

namespace quorate::raft {

result<void> core::transfer_leadership(node_id target) {
  invariant_check_guard guard{*this};
  auto* self = std::get_if<leader>(&role_);
  if (self == nullptr)
    return error_with_leader_hint(errc::not_leader);
  if (self->active_transfer)
    return make_error(errc::transfer_in_progress);
  auto found = self->peers.find(target);
  if (found == self->peers.end() || !is_transfer_candidate(found->second))
    return make_error(errc::unknown_node);
  self->active_transfer = leadership_transfer{found->second.peer(), now_tick_};
  advance_leadership_transfer(*self);
  return {};
}

/// Returns whether the peer is a voter. In a joint configuration, it must be a voter in both
/// halves.
bool core::is_transfer_candidate(const progress& peer) const {
  const auto& active = configs_.active();
  return contains_replica(active.voters, peer.peer())
         && (!active.joint() || contains_replica(active.outgoing, peer.peer()));
}

/// Waits until the target has the whole log, then sends `timeout_now` on every tick, because the
/// message may be lost. Aborts the transfer after an election timeout, and accepts proposals again.
void core::advance_leadership_transfer(leader& self) {
  if (!self.active_transfer)
    return;
  if (now_tick_ - self.active_transfer->started_at_tick >= options_.election_ticks) {
    self.active_transfer.reset();
    return;
  }
  auto found = self.peers.find(self.active_transfer->target.id);
  QUORATE_CHECK(found != self.peers.end(), describe());
  if (found->second.match() != log_.last().index && !mutated(mutant::handover_without_catch_up))
    return;
  self.read_lease_disabled = true;
  send(found->second.peer(), timeout_now{});
}

void core::on(const envelope& m, const timeout_now&) {
  bool from_leader = !leader_.id || leader_ == m.from;
  if (std::holds_alternative<follower>(role_) && from_leader && may_campaign() && !is_disk_stuck())
    // Skip the pre-vote, because the leader requested this election (canonical/raft #203).
    start_election(true);
}

} // namespace quorate::raft
