// Linearizable reads without a log entry: ReadIndex (thesis, 6.4).
//
// All reads pending at `take_ready` share one round: a heartbeat numbered by the leader. A quorum's
// replies to that or a later round prove that the node still led after the reads were requested.
// The caller never chooses the number, because a late reply to a reused number could confirm a
// later read (etcd #20418).
//
// A read may bring a witness, which replaces one follower's reply. Among three voters, the read
// then needs no round (ADR 59).
//
// A follower sends one request for all its pending reads, and the leader replies with the index
// that the follower must apply before serving them.

#include "runtime/base/mutants.hpp"
#include "runtime/raft/core.hpp"

#include <utility>

namespace quorate::raft {

result<void> core::read_index(read_token token, const read_witness& witness) {
  invariant_check_guard guard{*this};
  if (auto* self = std::get_if<leader>(&role_)) {
    if (self->pending_read_count >= limits::reads_waiting_max)
      return make_error(errc::overloaded);
    if (forms_quorum_with(*self, witness)) {
      confirmed_reads_.push_back({token, commit_});
      return {};
    }
    self->reads_waiting.push_back({token, {}, {}});
    ++self->pending_read_count;
    return {};
  }
  auto* self = std::get_if<follower>(&role_);
  if (self == nullptr || !leader_.id)
    return error_with_leader_hint(errc::not_leader);
  if (self->pending_read_count >= limits::reads_waiting_max)
    return make_error(errc::overloaded);
  self->reads_waiting.push_back(token);
  ++self->pending_read_count;
  return {};
}

// -- the leader's side ----------------------------------------------------------------------------

/// A witness counts only if the same follower's reply to a heartbeat would count. It comes from a
/// client, so it never changes the leader's state.
bool core::forms_quorum_with(const leader& self, const read_witness& witness) const {
  if (witness.current_term != hard_state_.current_term && !mutated(mutant::witness_of_any_term))
    return false;
  if (!has_committed_in_term(self) && !mutated(mutant::witness_before_own_term))
    return false;
  const auto newest_boot = peer_boot_numbers_.find({witness.id, witness.storage});
  if (newest_boot == peer_boot_numbers_.end() || !(newest_boot->second == witness.boot))
    return false;
  const replica peer{witness.id, witness.storage};
  return mutated(mutant::witness_is_a_quorum)
         || is_quorum(configs_.active(),
                      [&](const replica& voter) { return voter == self_ || voter == peer; });
}

/// Returns whether a ReadIndex round can start for the waiting reads. A new leader must first
/// commit an entry of its own term, because it doesn't know the commit index before that (etcd
/// #7331).
bool core::may_start_read_index_round(const leader& self) const noexcept {
  return !self.reads_waiting.empty()
         && (has_committed_in_term(self) || mutated(mutant::read_before_own_term));
}

void core::start_read_index_round(leader& self) {
  if (!may_start_read_index_round(self))
    return;
  if (!mutated(mutant::read_joins_old_round))
    advance_heartbeat_round(self);
  self.reads_in_flight.push_back(
    {self.heartbeat_round, commit_, std::exchange(self.reads_waiting, {})});
  send_heartbeats(self);
  confirm_reads(self);
}

void core::confirm_reads(leader& self) {
  if (self.reads_in_flight.empty())
    return;
  auto confirmed_round = value_reached_by_quorum(
    configs_.active(), [&](const replica& voter) -> std::uint64_t {
      if (voter == self_)
        return self.heartbeat_round;
      auto found = self.peers.find(voter.id);
      return found == self.peers.end() ? 0 : found->second.acked_round();
    });
  if (mutated(mutant::read_without_round))
    confirmed_round = self.heartbeat_round;
  while (!self.reads_in_flight.empty()
         && self.reads_in_flight.front().heartbeat_round <= confirmed_round) {
    auto batch = std::move(self.reads_in_flight.front());
    self.reads_in_flight.pop_front();
    self.pending_read_count -= batch.reads.size();
    for (const auto& read : batch.reads)
      complete_read(read, true, batch.index);
  }
}

void core::complete_read(const waiting_read& read, bool confirmed, log_index index) {
  if (read.requester.id) {
    auto response = make_envelope(read.requester, read_reply{read.token.value, confirmed, index});
    response.request_boot = read.requester_boot;
    if (!persistence_.send_when_durable(persistence_.sequence_for_hard_state(),
                                        std::move(response)))
      count_dropped_message();
  } else if (confirmed) {
    confirmed_reads_.push_back({read.token, index});
  } else {
    failed_reads_.push_back(read.token);
  }
}

/// Fails all pending reads on loss of leadership. Each fails exactly once, because the leader state
/// is destroyed next.
void core::fail_reads(leader& self) {
  for (const auto& batch : self.reads_in_flight)
    for (const auto& read : batch.reads)
      complete_read(read, false, {});
  for (const auto& read : self.reads_waiting)
    complete_read(read, false, {});
  self.reads_in_flight.clear();
  self.reads_waiting.clear();
  self.pending_read_count = 0;
}

void core::on(const envelope& m, const read_request& request) {
  auto* self = std::get_if<leader>(&role_);
  if (self == nullptr || self->peers.count(m.from.id) == 0)
    return count_dropped_message();
  const waiting_read read{read_token{request.id}, m.from, m.from_boot};
  if (self->pending_read_count >= limits::reads_waiting_max)
    return complete_read(read, false, {});
  self->reads_waiting.push_back(read);
  ++self->pending_read_count;
}

// -- a follower's side ----------------------------------------------------------------------------

/// A follower knows a leader only after accepting its message, which a node that has dropped its
/// log may refuse (`ignores_pre_removal_leader`).
read_witness core::current_witness() const noexcept {
  if (!std::holds_alternative<follower>(role_) || !leader_.id)
    return {};
  return {self_.id, self_.storage, boot_, hard_state_.current_term};
}

void core::request_read_index(follower& self) {
  if (self.reads_waiting.empty())
    return;
  forwarded_reads next{++read_requests_sent_, now_tick_, std::exchange(self.reads_waiting, {})};
  send(leader_, read_request{next.id});
  self.reads_in_flight.push_back(std::move(next));
}

void core::on(const envelope& m, const read_reply& response) {
  auto* self = std::get_if<follower>(&role_);
  if (self == nullptr || leader_ != m.from)
    return;
  auto batch = std::find_if(self->reads_in_flight.begin(), self->reads_in_flight.end(),
                            [&](const forwarded_reads& one) { return one.id == response.id; });
  if (batch == self->reads_in_flight.end())
    return; // The request has timed out, or this reply is a duplicate.
  for (auto token : batch->tokens) {
    if (response.confirmed)
      confirmed_reads_.push_back({token, response.index});
    else
      failed_reads_.push_back(token);
  }
  self->pending_read_count -= batch->tokens.size();
  self->reads_in_flight.erase(batch);
}

/// Fails the forwarded reads that have had no reply for an election timeout.
void core::expire_forwarded_reads(follower& self) {
  while (!self.reads_in_flight.empty()
         && now_tick_ - self.reads_in_flight.front().sent_at_tick >= options_.election_ticks) {
    const auto& tokens = self.reads_in_flight.front().tokens;
    failed_reads_.insert(failed_reads_.end(), tokens.begin(), tokens.end());
    self.pending_read_count -= tokens.size();
    self.reads_in_flight.pop_front();
  }
}

/// Fails all of a follower's reads when its leader changes or is lost.
void core::fail_reads(follower& self) {
  for (const auto& batch : self.reads_in_flight)
    failed_reads_.insert(failed_reads_.end(), batch.tokens.begin(), batch.tokens.end());
  failed_reads_.insert(failed_reads_.end(), self.reads_waiting.begin(), self.reads_waiting.end());
  self = {};
}

} // namespace quorate::raft
