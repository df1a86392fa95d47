// Membership changes (thesis, chapter 4): one at a time, in effect when appended.

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/raft/core.hpp"

#include <algorithm>
#include <utility>

namespace quorate::raft {

result<log_position> core::propose_membership(configuration next, shared_bytes payload) {
  checked_call guard{*this};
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
  if (self.transferring)
    return make_error(errc::transfer_in_progress);
  // Before that, another leader's change of one voter may still be committed beside this one, and
  // the two quorums needn't meet: the single-server bug (raft-dev, July 2015).
  if (!own_term_committed(self) && !mutated(mutant::change_before_own_term))
    return make_error(errc::transition_in_flight, "no entry of this term is committed yet");
  if (auto open = check_previous_change(next);
      open.code != errc::none && !mutated(mutant::second_change_in_flight))
    return open;
  const auto& active = configs_.active();
  if (active.joint() && next.joint())
    return make_error(errc::transition_in_flight, "a joint change has to be left first");
  if (!may_follow(active, next))
    return make_error(errc::illegal_transition,
                      "the voter sets differ by more than one and don't overlap by a joint change");
  return {};
}

/// Why `next` doesn't follow the last change yet.
quorate::error core::check_previous_change(const configuration& next) const {
  // Applied, not only committed: whoever is dropped is fed until then, and an id that is taken in
  // again has to begin anew.
  if (configs_.active_since() > applied_)
    return make_error(errc::transition_in_flight, "the last change isn't applied yet");
  if (next.version.value != configs_.active().version.value + 1)
    return make_error(errc::version_differs);
  return {};
}

/// A membership entry was appended by this leader: it decides from now on.
void core::configuration_changed(leader& self) {
  sync_peers(self);
  confirm_reads(self);
  if (self.transferring && !has_voter(configs_.active(), self.transferring->target))
    self.transferring.reset();
}

/// Feeds exactly the members of the configurations from the last applied one on.
void core::sync_peers(leader& self) {
  auto targets = configs_.members_since(applied_);
  for (auto i = self.peers.begin(); i != self.peers.end();) {
    if (contains_replica(targets, i->second.peer())) {
      ++i;
    } else {
      send_last_append(self, i->second);
      i = self.peers.erase(i);
    }
  }
  progress::initial_state fresh;
  fresh.last = log_.last().index;
  fresh.next.value = fresh.last.value + 1;
  fresh.now = now_;
  fresh.round = self.round + 1; // What the new ones are asked from now on counts.
  fresh.inflight = {options_.inflight_messages_max, options_.inflight_bytes_max};
  bool added = false;
  for (const auto& target : targets)
    if (target != self_)
      added |= self.peers.try_emplace(target.id, target, fresh).second;
  if (added)
    next_round(self);
}

/// A peer has restarted. What was in flight to it is gone, and so may its log be: if it was out,
/// dropped the log and was taken in again, it has less than it said. What it has is asked
/// anew; commits don't depend on that.
void core::reset_peer(leader& self, node_id peer) {
  if (self.peers.erase(peer) == 0)
    return;
  sync_peers(self);
  replication_due_ = true;
}

/// The append tells a removed peer that it is out; nothing else is sent to it any more. If the
/// message is lost, the peer campaigns in vain and gets the answer then.
void core::send_last_append(leader& self, progress& peer) {
  if (peer.state() == progress_state::snapshot || !log_.term_at(log_index{peer.next().value - 1}))
    return;
  log_index before{peer.next().value - 1};
  auto entries = log_.slice_bounded(peer.next(), options_.append_entries_max,
                                    options_.append_bytes_max);
  send(peer.peer(),
       append{{before, *log_.term_at(before)}, std::move(entries), commit_, self.round});
}

/// A membership entry was taken out for applying.
void core::configuration_applied() {
  auto* self = std::get_if<leader>(&role_);
  if (self == nullptr)
    return;
  sync_peers(*self);
  bool settled = configs_.active_since() <= applied_ && !configs_.active().joint();
  if (settled && !has_voter(configs_.active(), self_))
    step_down_after_removal(*self);
}

/// The change that removes this leader is committed: its work is done (thesis, 4.2.2). The others
/// hear of the commit before it falls silent, and the best of them doesn't have to wait for a
/// timeout.
void core::step_down_after_removal(leader& self) {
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
