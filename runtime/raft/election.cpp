// Elections (thesis, 3.4), pre-votes (9.6), check-quorum and stickiness (6.2, 4.2.3).
//
// The election timer restarts only on a message from the current leader, a granted vote, a
// campaign, or a change of role or term. Pre-votes and rejections never restart it; otherwise a
// candidate that can't win could starve all others (hashicorp/raft #609).

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/raft/core.hpp"

#include <algorithm>
#include <utility>

namespace quorate::raft {

namespace {

/// Records a vote. A grant is final: the rejection of a repeated request doesn't revoke it.
void record_ballot(std::map<node_id, bool>& ballots, node_id from, bool granted) {
  auto& ballot = ballots[from];
  ballot = ballot || granted;
}

} // namespace

// -- eligibility ----------------------------------------------------------------------------------

/// Returns whether this node may campaign: it must be a voter in the committed configuration or a
/// later one. The active configuration alone isn't enough, because a leader that appended its own
/// removal and crashed may be the only node with the newest log (thesis, 4.2.2). A learner may
/// campaign only while its log blocks an election.
bool core::may_campaign() const {
  if (installing_snapshot_ || campaign_suppressed_ || machine_state_ != machine_state::ready
      || applied_ < log_.position_before_first().index)
    return false;
  // Ignore configurations up to this node's last removal: a readmitted node first receives an old
  // log prefix in which it was still a voter.
  bool by_floor = removal_config_floor_ && !mutated(mutant::floor_campaigns);
  auto lowest = by_floor ? removal_config_floor_.version : config_version{};
  if (by_floor && configs_.active().version <= lowest)
    return false;
  return configs_.any_config_since(commit_, [&](const configuration& x) {
    const bool is_eligible = log_blocks_election_ ? has_replica(x, self_) : has_voter(x, self_);
    return x.version > lowest && (is_eligible || mutated(mutant::learner_campaigns));
  });
}

/// Called when this node has no leader, and refuses a pre-vote because its own log is newer. The
/// candidate may hold a promotion of this learner that a later leader has overwritten. That
/// candidate needs the learner's vote, and refuses the voters with older logs, so no voter can win.
/// The learner then campaigns, after one election timeout in which a voter may still win. Safety
/// doesn't depend on the candidate's role, because only the votes of voters count (ADR 60).
void core::on_log_blocks_election() {
  if (log_blocks_election_ || may_campaign() || mutated(mutant::learner_blocks_election))
    return;
  log_blocks_election_ = true;
  become_follower(hard_state_.current_term, replica{});
}

bool core::is_sole_voter() const {
  const auto& active = configs_.active();
  return active.voters.size() == 1 && active.voters.front() == self_ && !active.joint();
}

/// Returns whether this node believes that a leader is alive (leader stickiness). This applies to
/// the leader too; otherwise a rejoining follower could depose it (braft #154, jraft #15).
bool core::has_live_leader() const {
  if (const auto* self = std::get_if<leader>(&role_))
    return has_quorum_contact(*self) && !mutated(mutant::leader_grants_pre_votes);
  return leader_.id && election_elapsed_ < options_.election_ticks;
}

bool core::has_quorum_contact(const leader& self) const {
  return is_quorum(configs_.active(), [&](const replica& node) {
    if (node == self_)
      return true;
    auto found = self.peers.find(node.id);
    return found != self.peers.end()
           && found->second.ticks_since_contact(now_tick_) < options_.election_ticks;
  });
}

ballot_result core::tally_votes(const std::map<node_id, bool>& ballots) const {
  return quorum_vote_result(configs_.active(), [&](const replica& node) -> std::optional<bool> {
    auto found = ballots.find(node.id);
    if (found == ballots.end())
      return std::nullopt;
    return found->second;
  });
}

// -- campaigning ----------------------------------------------------------------------------------

void core::campaign() {
  QUORATE_CHECK(may_campaign(), describe());
  pre_candidate next;
  // A node outside the active configuration may win, but doesn't count its own vote.
  if (has_voter(configs_.active(), self_))
    next.ballots[self_.id] = true;
  if (tally_votes(next.ballots) == ballot_result::won)
    return start_election(false);
  set_role(std::move(next), replica{});
  reset_election_timer();
  for (const auto& voter : voters_of(configs_.active()))
    if (voter != self_)
      send(voter, make_pre_vote());
}

pre_vote core::make_pre_vote() const {
  return {term{hard_state_.current_term.value + 1}, log_.last()};
}

/// Resends the pre-vote request to a voter that rejected it but has since started campaigning,
/// which shows that the voter no longer has a leader. Call only if this node has priority over
/// `voter`; otherwise the two nodes would resend to each other forever.
void core::retry_refused_pre_vote(const replica& voter) {
  const auto* self = std::get_if<pre_candidate>(&role_);
  if (self == nullptr)
    return;
  const auto ballot = self->ballots.find(voter.id);
  if (ballot != self->ballots.end() && !ballot->second)
    send(voter, make_pre_vote());
}

void core::start_election(bool transfer) {
  QUORATE_CHECK(may_campaign(), describe());
  ++counts_.elections;
  set_term(term{hard_state_.current_term.value + 1});
  set_vote(self_);
  candidate next;
  // Wait until the term, the vote and the advertised log are durable. Otherwise a candidate that
  // loses them in a crash could win the same term again with a shorter log, through a delayed
  // grant.
  next.own_vote_write = persistence_.sequence_for_all_changes();
  auto after = next.own_vote_write;
  if (mutated(mutant::candidate_asks_before_durable))
    after = {};
  set_role(std::move(next), replica{});
  reset_election_timer();
  vote request{log_.last(), transfer};
  for (const auto& voter : voters_of(configs_.active()))
    if (voter != self_)
      send_when_durable(after, voter, request);
}

/// Shortens the election timeout to at most `ticks_max` from now, randomized to avoid another split
/// vote.
void core::campaign_soon(std::uint64_t ticks_max) {
  election_timeout_ = std::min(election_timeout_, election_elapsed_ + rng_.between(1, ticks_max));
}

void core::count_own_vote(candidate& self) {
  if (!persistence_.is_durable(self.own_vote_write) || !has_voter(configs_.active(), self_))
    return;
  self.ballots[self_.id] = true;
  if (tally_votes(self.ballots) == ballot_result::won)
    become_leader();
}

// -- voting ---------------------------------------------------------------------------------------

/// Returns whether a candidate's log that ends at `last` is at least as up-to-date as the local log
/// (thesis, 3.6.1).
bool core::is_log_up_to_date(log_position last) const noexcept {
  return log_.is_not_newer_than(last) || mutated(mutant::vote_without_log_check);
}

void core::on(const envelope& m, const pre_vote& request) {
  bool can_vote = request.next_term > hard_state_.current_term
                  || (request.next_term == hard_state_.current_term
                      && (!hard_state_.voted_for.id || hard_state_.voted_for == m.from));
  // Tie-break: if two nodes with equal logs start in the same tick, as after a leader's connection
  // closes, the lower id wins; otherwise the vote would split. The rule lasts for one tick only, so
  // it can't block an election.
  bool wins_tie = std::holds_alternative<pre_candidate>(role_) && election_elapsed_ == 0
                  && request.last == log_.last() && self_ < m.from;
  bool granted = can_vote && is_log_up_to_date(request.last) && !wins_tie && !has_live_leader()
                 && !is_within_leader_lease() && !is_disk_stuck() && !predates_own_removal(m);
  if (granted && mutated(mutant::pre_vote_resets_timer))
    reset_election_timer();
  reply(m, pre_vote_reply{request.next_term, granted});
  if (wins_tie || !is_log_up_to_date(request.last))
    retry_refused_pre_vote(m.from);
  if (!is_log_up_to_date(request.last) && !is_leader() && !has_live_leader())
    on_log_blocks_election();
}

void core::on(const envelope& m, const vote& request) {
  // Grant a repeated request again, because the first reply may have been lost (nebula #2419).
  bool repeated = hard_state_.voted_for == m.from;
  bool can_vote = repeated || (!hard_state_.voted_for.id && !leader_.id);
  // While the leader's read lease may be valid, refuse to vote regardless of the request's term.
  bool bound = is_within_leader_lease() && !request.transfer && !repeated;
  if (!can_vote || !is_log_up_to_date(request.last) || bound || predates_own_removal(m))
    return reply(m, vote_reply{false});
  QUORATE_CHECK(!is_leader() && !std::holds_alternative<candidate>(role_), describe());
  set_role(follower{}, replica{});
  reset_election_timer();
  if (!repeated)
    set_vote(m.from);
  auto after = persistence_.sequence_for_hard_state();
  if (mutated(mutant::vote_before_durable))
    after = {};
  reply_when_durable(after, m, vote_reply{true});
}

void core::on(const envelope& m, const pre_vote_reply& response) {
  auto* self = std::get_if<pre_candidate>(&role_);
  if (self == nullptr || response.next_term.value != hard_state_.current_term.value + 1)
    return;
  record_ballot(self->ballots, m.from.id, response.granted);
  auto result = tally_votes(self->ballots);
  if (result == ballot_result::won)
    start_election(false);
  else if (result == ballot_result::lost)
    become_follower(hard_state_.current_term, replica{});
}

void core::on(const envelope& m, const vote_reply& response) {
  auto* self = std::get_if<candidate>(&role_);
  if (self == nullptr)
    return;
  record_ballot(self->ballots, m.from.id, response.granted);
  auto result = tally_votes(self->ballots);
  if (result == ballot_result::won)
    become_leader();
  else if (result == ballot_result::lost)
    become_follower(hard_state_.current_term, replica{});
  else if (!response.granted)
    // The voter has probably voted for itself: two nodes can both win their pre-votes if connecting
    // took longer than a tick. Retry the split vote without waiting a full timeout.
    campaign_soon(std::max<std::uint64_t>(2, options_.election_ticks / 2));
}

// -- roles ----------------------------------------------------------------------------------------

void core::become_follower(term t, const replica& known_leader) {
  QUORATE_CHECK(t >= hard_state_.current_term, "term", t.value, describe());
  if (t > hard_state_.current_term)
    set_term(t);
  set_role(follower{}, known_leader);
  reset_election_timer();
}

void core::become_leader() {
  QUORATE_CHECK(hard_state_.voted_for == self_, describe());
  QUORATE_CHECK(persistence_.is_hard_state_durable(), describe());
  ++counts_.elections_won;
  set_role(leader{}, self_);
  auto& self = std::get<leader>(role_);
  for (const auto& uncommitted : log_.slice(log_index{commit_.value + 1}, log_.last().index))
    self.uncommitted_bytes += approximate_entry_bytes(uncommitted);
  sync_peers_with_config(self);
  // A leader doesn't know the commit index until an entry of its own term commits (thesis, 3.6.2
  // and 6.4).
  entry first;
  first.kind = entry_kind::noop;
  self.term_start_index = append_as_leader(self, std::move(first));
}

void core::set_term(term t) {
  QUORATE_CHECK(t > hard_state_.current_term, "term", t.value);
  hard_state_.current_term = t;
  hard_state_.voted_for = replica{};
  leadership_changed_ = true;
  persistence_.mark_hard_state_changed();
}

void core::set_vote(const replica& node) {
  QUORATE_CHECK(!hard_state_.voted_for.id, describe());
  hard_state_.voted_for = node;
  persistence_.mark_hard_state_changed();
}

void core::set_role(role next, const replica& known_leader) {
  if (auto* self = std::get_if<leader>(&role_); self && !std::holds_alternative<leader>(next)) {
    fail_reads(*self);
    replication_due_ = false;
  }
  if (auto* self = std::get_if<follower>(&role_))
    fail_reads(*self);
  leadership_changed_ |= role_.index() != next.index() || leader_ != known_leader;
  if (known_leader.id)
    log_blocks_election_ = false;
  role_ = std::move(next);
  leader_ = known_leader;
}

/// Returns an error with a leader hint, if the leader is known.
error core::error_with_leader_hint(errc code) const {
  auto out = make_error(code);
  out.leader = leader_.id;
  return out;
}

void core::reset_election_timer() {
  election_elapsed_ = 0;
  const auto jitter = options_.election_jitter_ticks != 0 ? options_.election_jitter_ticks
                                                          : options_.election_ticks;
  election_timeout_ = rng_.between(options_.election_ticks,
                                   std::uint64_t{options_.election_ticks} + jitter - 1);
}

} // namespace quorate::raft
