// Membership changes (thesis, chapter 4): one at a time, in effect when appended.

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/raft/core.hpp"

#include <algorithm>
#include <utility>

namespace quorate::raft {

result<log_position> core::propose_membership(configuration next, shared_bytes payload) {
  invariant_check_guard guard{*this};
  auto* self = std::get_if<leader>(&role_);
  auto refusal = self ? check_config_change(*self, next) : make_error(errc::not_leader);
  if (refusal.code != errc::none) {
    refusal.leader = leader_.id;
    ++counts_.proposals_refused;
    return refusal;
  }
  if (auto fits = check_entry_size(payload); !fits)
    return fits.error();
  ++counts_.proposals;
  entry added;
  added.kind = entry_kind::membership;
  added.payload = std::move(payload);
  added.config = std::make_shared<const configuration>(std::move(next));
  auto index = append_as_leader(*self, std::move(added));
  return log_position{index, hard_state_.current_term};
}

quorate::error core::check_config_change(const leader& self, const configuration& next) const {
  if (self.active_transfer)
    return make_error(errc::transfer_in_progress);
  // Until an entry of this term commits, another leader's single-voter change may still commit too,
  // and the two quorums need not intersect: the single-server bug (raft-dev, July 2015).
  if (!has_committed_in_term(self) && !mutated(mutant::change_before_own_term))
    return make_error(errc::transition_in_flight, "no entry of this term is committed yet");
  if (auto open = check_no_pending_config_change(next);
      open.code != errc::none && !mutated(mutant::second_change_in_flight))
    return open;
  const auto& active = configs_.active();
  if (active.joint() && next.joint())
    return make_error(errc::transition_in_flight, "a joint change has to be left first");
  if (!is_safe_config_change(active, next))
    return make_error(errc::illegal_transition,
                      "the voter sets differ by more than one and don't overlap by a joint change");
  return {};
}

/// Checks that the previous change is applied, and that `next` has the following version.
quorate::error core::check_no_pending_config_change(const configuration& next) const {
  // The previous change must be applied, not just committed: a removed peer's progress is kept
  // until then, and must not be reused if the peer is readmitted.
  if (configs_.active_config_index() > applied_)
    return make_error(errc::transition_in_flight, "the last change isn't applied yet");
  if (next.version.value != configs_.active().version.value + 1)
    return make_error(errc::version_differs);
  return {};
}

/// Updates the leader's state after it has appended a membership entry, which takes effect
/// immediately.
void core::on_config_appended(leader& self) {
  sync_peers_with_config(self);
  confirm_reads(self);
  if (self.active_transfer && !has_voter(configs_.active(), self.active_transfer->target))
    self.active_transfer.reset();
}

/// Adds and removes peers, so that the leader replicates to exactly the replicas of all
/// configurations since the last applied index.
void core::sync_peers_with_config(leader& self) {
  auto targets = configs_.replicas_since(applied_);
  for (auto i = self.peers.begin(); i != self.peers.end();) {
    if (contains_replica(targets, i->second.peer())) {
      ++i;
    } else {
      send_append_to_removed_peer(self, i->second);
      i = self.peers.erase(i);
    }
  }
  progress::initial_state fresh;
  fresh.leader_last_index = log_.last().index;
  fresh.next.value = fresh.leader_last_index.value + 1;
  fresh.now_tick = now_tick_;
  fresh.first_valid_round = self.heartbeat_round + 1; // Accept only replies to messages sent from
                                                      // now on.
  fresh.inflight = {options_.inflight_messages_max, options_.inflight_bytes_max};
  bool added = false;
  for (const auto& target : targets)
    if (target != self_)
      added |= self.peers.try_emplace(target.id, target, fresh).second;
  if (added)
    advance_heartbeat_round(self);
}

/// Resets a restarted peer's progress. Messages in flight are lost, and a peer that was removed and
/// readmitted may have dropped entries it had acknowledged. Its log is probed again; committed
/// entries are unaffected.
void core::reset_peer_progress(leader& self, node_id peer) {
  if (self.peers.erase(peer) == 0)
    return;
  sync_peers_with_config(self);
  replication_due_ = true;
}

/// Sends a final append, from which a removed peer learns of its removal. If the append is lost,
/// the peer finds out when it campaigns.
void core::send_append_to_removed_peer(leader& self, progress& peer) {
  if (peer.state() == progress_state::snapshot || !log_.term_at(log_index{peer.next().value - 1}))
    return;
  log_index before{peer.next().value - 1};
  auto entries = log_.slice_bounded(peer.next(), options_.append_entries_max,
                                    options_.append_bytes_max);
  send(peer.peer(),
       append{{before, *log_.term_at(before)}, std::move(entries), commit_, self.heartbeat_round});
}

/// Called when a membership entry or the first entry of a term has been handed out for applying.
void core::on_config_or_noop_applied() {
  auto* self = std::get_if<leader>(&role_);
  if (self == nullptr)
    return;
  sync_peers_with_config(*self);
  bool settled = configs_.active_config_index() <= applied_ && self->term_start_index <= applied_;
  if (settled && !has_voter(configs_.active(), self_))
    hand_over_to_voter(*self);
}

/// Ends the leadership of a node that isn't a voter: a leader whose removal is committed (thesis,
/// 4.2.2), or an elected learner whose log a quorum now has. First sends the commit index, and
/// tells the most up-to-date voter to campaign immediately.
void core::hand_over_to_voter(leader& self) {
  replication_due_ = true;
  replicate(self);
  const progress* best = nullptr;
  for (const auto& [id, peer] : self.peers)
    if (has_voter(configs_.active(), peer.peer())
        && (best == nullptr || peer.match() > best->match()))
      best = &peer;
  if (best != nullptr)
    send(best->peer(), timeout_now{});
  become_follower(hard_state_.current_term, replica{});
}

} // namespace quorate::raft
