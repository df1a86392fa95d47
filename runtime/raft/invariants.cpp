#include "runtime/raft/invariants.hpp"

#include "runtime/base/check.hpp"
#include "runtime/raft/core.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::raft {

void invariants::check(const core& self) {
  check_log_index_order(self);
#ifdef QUORATE_CHECKED
  run_expensive_checks(self);
#endif
  static_cast<void>(self);
}

/// Checks the order of the log positions, and that a leader voted for itself (invariants 7 and 24).
/// Runs in every build.
void invariants::check_log_index_order(const core& self) const {
  QUORATE_CHECK(self.applied_ <= self.commit_, self.describe());
  QUORATE_CHECK(self.commit_ <= self.log_.last().index, self.describe());
  QUORATE_CHECK(self.log_.position_before_first().index
                  <= (self.options_.has_paged_disk ? self.commit_ : self.applied_),
                self.describe());
  QUORATE_CHECK(!self.snapshot_ || self.snapshot_->last.index <= self.applied_, self.describe());
  QUORATE_CHECK(!self.is_leader() || self.hard_state_.voted_for == self.self_, self.describe());
}

void invariants::run_expensive_checks(const core& self) {
  QUORATE_CHECK(self.applied_ <= self.persistence_.durable_index(), self.describe());
  QUORATE_CHECK(self.persistence_.durable_index() <= self.log_.last().index, self.describe());
  QUORATE_CHECK(self.hard_state_.current_term >= self.log_.last().entry_term, self.describe());
  QUORATE_CHECK(self.hard_state_.commit == self.commit_, self.describe());
  check_against_previous_state(self);
  check_role(self);
  if (self.is_leader())
    check_leader(self);
  check_configurations(self);
  // Scanning the log on every call is too slow.
  constexpr std::uint64_t calls_between_whole_checks = 64;
  if (++check_count_ % calls_between_whole_checks == 0)
    check_whole_log(self);
  save_state(self);
}

/// Checks that the term, the commit index and the other positions haven't decreased since the
/// previous call, and that the vote hasn't changed within a term (invariants 7, 8, 9 and 26).
void invariants::check_against_previous_state(const core& self) const {
  const auto& now = self.hard_state_;
  QUORATE_CHECK(now.current_term >= previous_hard_state_.current_term, self.describe());
  QUORATE_CHECK(self.commit_ >= previous_commit_, "before", previous_commit_.value,
                self.describe());
  QUORATE_CHECK(self.applied_ >= previous_applied_, "before", previous_applied_.value,
                self.describe());
  QUORATE_CHECK(!previous_snapshot_index_
                  || (self.snapshot_ && self.snapshot_->last.index >= previous_snapshot_index_),
                self.describe());
  QUORATE_CHECK(self.persistence_.last_durable_write() >= previous_durable_write_, self.describe());
  if (now.current_term != previous_hard_state_.current_term)
    return;
  QUORATE_CHECK(
    !previous_hard_state_.voted_for.id || now.voted_for == previous_hard_state_.voted_for,
    "one vote in a term, before", previous_hard_state_.voted_for.id.value, self.describe());
  constexpr std::size_t leader_role = 3;
  constexpr std::size_t pre_candidate_role = 1;
  if (previous_role_index_ == leader_role && self.is_leader())
    QUORATE_CHECK(self.log_.last().index >= previous_last_index_, "a leader only appends, before",
                  previous_last_index_.value, self.describe());
  if (self.role_.index() == pre_candidate_role && previous_role_index_ != pre_candidate_role)
    QUORATE_CHECK(now.voted_for == previous_hard_state_.voted_for, "a pre-vote changes nothing",
                  self.describe());
}

/// Checks that only an eligible node campaigns (invariant 17).
void invariants::check_role(const core& self) const {
  bool campaigns = std::holds_alternative<pre_candidate>(self.role_)
                   || std::holds_alternative<candidate>(self.role_);
  QUORATE_CHECK(!campaigns || self.may_campaign(), self.describe());
  QUORATE_CHECK(!campaigns || !self.leader_.id, self.describe());
  QUORATE_CHECK(!std::holds_alternative<candidate>(self.role_)
                  || self.hard_state_.voted_for == self.self_,
                self.describe());
  QUORATE_CHECK(!self.installing_snapshot_ || std::holds_alternative<follower>(self.role_),
                self.describe());
  QUORATE_CHECK(!self.installing_snapshot_ || self.installing_snapshot_->last.index > self.commit_,
                self.describe());
}

/// Checks the leader's state and counters (invariants 13 and 24).
void invariants::check_leader(const core& self) const {
  const auto& leader_state = std::get<leader>(self.role_);
  QUORATE_CHECK(self.leader_ == self.self_, self.describe());
  QUORATE_CHECK(self.persistence_.is_hard_state_durable(), self.describe());
  QUORATE_CHECK(leader_state.term_start_index.value > 0, self.describe());
  QUORATE_CHECK(
    self.log_.term_at(leader_state.term_start_index).value_or(self.hard_state_.current_term)
      == self.hard_state_.current_term,
    self.describe());
  std::size_t own_changes = 0;
  for (const auto& change : self.configs_.config_entries_)
    if (change.start_index > self.commit_
        && *self.log_.term_at(change.start_index) == self.hard_state_.current_term)
      ++own_changes;
  QUORATE_CHECK(own_changes <= 1, "uncommitted changes", own_changes, self.describe());
  std::size_t bytes = 0;
  for (auto i = self.commit_.value + 1; i <= self.log_.last().index.value; ++i)
    bytes += approximate_entry_bytes(self.log_.entry_at(log_index{i}));
  QUORATE_CHECK(bytes == leader_state.uncommitted_bytes, "bytes", bytes, "counted",
                leader_state.uncommitted_bytes);
  std::size_t reads = leader_state.reads_waiting.size();
  for (const auto& batch : leader_state.reads_in_flight)
    reads += batch.reads.size();
  QUORATE_CHECK(reads == leader_state.pending_read_count, "reads", reads, "counted",
                leader_state.pending_read_count);
  check_peers(self);
}

/// Checks each peer's progress (invariant 11), and that the peers are exactly the replication
/// targets.
void invariants::check_peers(const core& self) const {
  const auto& leader_state = std::get<leader>(self.role_);
  auto targets = self.configs_.replicas_since(self.applied_);
  auto peer_count = std::count_if(targets.begin(), targets.end(),
                                  [&](const replica& who) { return who != self.self_; });
  QUORATE_CHECK(leader_state.peers.size() == static_cast<std::size_t>(peer_count), self.describe());
  for (const auto& [id, peer] : leader_state.peers) {
    QUORATE_CHECK(id == peer.peer().id && contains_replica(targets, peer.peer()), self.describe());
    QUORATE_CHECK(peer.match() <= self.log_.last().index, self.describe());
    QUORATE_CHECK(peer.next() > peer.match(), self.describe());
    QUORATE_CHECK(peer.next().value <= self.log_.last().index.value + 1, self.describe());
    QUORATE_CHECK(peer.inflight().size() <= self.options_.inflight_messages_max, self.describe());
    QUORATE_CHECK(peer.inflight().size() == 0 || peer.state() == progress_state::replicate,
                  self.describe());
    QUORATE_CHECK((peer.state() == progress_state::snapshot)
                    == (peer.pending_snapshot().value != 0),
                  self.describe());
    QUORATE_CHECK(peer.acked_round() <= leader_state.heartbeat_round, self.describe());
    bool same_leadership = previous_role_index_ == self.role_.index()
                           && previous_hard_state_.current_term == self.hard_state_.current_term;
    auto before = previous_peer_matches_.find(id);
    bool comparable = same_leadership && before != previous_peer_matches_.end()
                      && before->second.first_round == peer.first_valid_round();
    QUORATE_CHECK(!comparable || peer.match() >= before->second.match, "match falls from",
                  before->second.match.value, self.describe());
  }
}

/// Checks that the configurations are sorted and that each is a safe change from its predecessor
/// (invariants 13 and 14).
void invariants::check_configurations(const core& self) const {
  const auto& list = self.configs_.config_entries_;
  QUORATE_CHECK(!list.empty());
  QUORATE_CHECK(list.front().start_index <= self.applied_, self.describe());
  QUORATE_CHECK(list.back().start_index <= self.log_.last().index, self.describe());
  constexpr std::size_t recent = 8; // Earlier calls have checked the older configurations.
  auto i = list.size() > recent ? std::prev(list.end(), recent) : list.begin();
  for (auto next = std::next(i); next != list.end(); ++i, ++next) {
    QUORATE_CHECK(i->start_index < next->start_index, self.describe());
    QUORATE_CHECK(next->config->version.value == i->config->version.value + 1, describe(*i->config),
                  describe(*next->config));
    QUORATE_CHECK(i->config->voters.empty() || is_safe_config_change(*i->config, *next->config),
                  describe(*i->config), describe(*next->config));
  }
}

void invariants::check_whole_log(const core& self) const {
  auto image_end = self.snapshot_ ? self.snapshot_->last.index : log_index{};
  auto expected = self.configs_.config_entries_.begin();
  auto before = self.log_.position_before_first();
  for (auto i = self.log_.first_index().value; i <= self.log_.last().index.value; ++i) {
    const auto& next = self.log_.entry_at(log_index{i});
    QUORATE_CHECK(next.index.value == before.index.value + 1
                    && next.entry_term >= before.entry_term,
                  "index", i, self.describe());
    before = {next.index, next.entry_term};
    if (!next.config || next.index <= image_end)
      continue;
    while (expected != self.configs_.config_entries_.end() && expected->start_index < next.index)
      ++expected;
    QUORATE_CHECK(expected != self.configs_.config_entries_.end()
                    && expected->start_index == next.index && expected->config == next.config,
                  "index", i, self.describe());
  }
}

void invariants::save_state(const core& self) {
  previous_hard_state_ = self.hard_state_;
  previous_commit_ = self.commit_;
  previous_applied_ = self.applied_;
  previous_snapshot_index_ = self.snapshot_ ? self.snapshot_->last.index : log_index{};
  previous_last_index_ = self.log_.last().index;
  previous_durable_write_ = self.persistence_.last_durable_write();
  previous_role_index_ = self.role_.index();
  previous_peer_matches_.clear();
  if (const auto* leader_state = std::get_if<leader>(&self.role_))
    for (const auto& [id, peer] : leader_state->peers)
      previous_peer_matches_[id] = {peer.first_valid_round(), peer.match()};
}

} // namespace quorate::raft
