#include "runtime/raft/core.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <utility>

namespace quorate::raft {

namespace {

/// Moves the recovered entries out of `from` into a log. Entries before the snapshot are retained
/// for lagging followers.
log recover_log(boot_state& from) {
  auto image_end = from.latest_snapshot ? from.latest_snapshot->last : log_position{};
  if (from.entries.empty() || from.entries.back().index < image_end.index)
    return log{image_end};
  auto first = from.prefix.empty() ? from.entries.front().index : from.prefix.first;
  QUORATE_CHECK(first.value <= image_end.index.value + 1, "first", first.value, "image",
                image_end.index.value);
  std::size_t begin = 0;
  log_position before;
  if (!from.prefix.empty()) {
    before = from.prefix.term_ends.back();
  } else if (first.value == image_end.index.value + 1) {
    before = image_end;
  } else if (first.value > 1) {
    // The term of the last compacted entry isn't stored, so treat the first stored entry as the
    // position before the log.
    before = {first, from.entries.front().entry_term};
    begin = 1;
  }
  log recovered{before};
  for (std::size_t i = begin; i < from.entries.size(); ++i)
    recovered.append_entry(std::move(from.entries[i]));
  return recovered;
}

paged_log recover_paged_log(const boot_state& from, const log& entries) {
  if (from.prefix.empty() || from.prefix.term_ends.back() != entries.position_before_first())
    return paged_log{entries.position_before_first()};
  return {from.prefix, from.latest_snapshot ? from.latest_snapshot->last : log_position{}};
}

/// Recovers all configurations since the snapshot, committed or not, because a membership entry
/// takes effect when appended.
configurations recover_configurations(const boot_state& from, const log& entries) {
  configurations configs;
  log_index after{};
  if (from.latest_snapshot) {
    after = from.latest_snapshot->last.index;
    configs.reset(after, std::make_shared<const configuration>(from.latest_snapshot->config));
  }
  for (const auto& paged : from.prefix.retained_entries)
    if (paged.config && paged.index > after && !mutated(mutant::paged_log_forgets_configs))
      configs.activate(paged);
  auto last = mutated(mutant::restart_forgets_new_config)
                ? std::min(from.state.commit, entries.last().index)
                : entries.last().index;
  for (auto i = std::max(after.value + 1, entries.first_index().value); i <= last.value; ++i)
    if (const auto& next = entries.entry_at(log_index{i}); next.config)
      configs.activate(next);
  return configs;
}

/// Returns whether only a leader sends this type of message.
bool is_leader_message(const body& content) {
  return std::holds_alternative<append>(content) || std::holds_alternative<heartbeat>(content)
         || std::holds_alternative<install_snapshot>(content)
         || std::holds_alternative<timeout_now>(content);
}

} // namespace

core::core(settings options, boot_state from, base::random rng)
  : options_(options),
    cluster_(from.cluster),
    self_(from.self),
    boot_(from.boot),
    removal_config_floor_(from.config_floor),
    rng_(rng),
    hard_state_(from.state),
    log_(recover_log(from)),
    paged_log_(recover_paged_log(from, log_)),
    configs_(recover_configurations(from, log_)),
    persistence_(from.last_write_sequence, log_.last().index, options.writes_in_flight_max),
    snapshot_(std::move(from.latest_snapshot)),
    read_requests_sent_(from.last_read_request_id) {
  QUORATE_CHECK(options.election_ticks >= 3, "election_ticks", options.election_ticks);
  QUORATE_CHECK(options.heartbeat_ticks >= 1 && options.heartbeat_ticks < options.election_ticks,
                "heartbeat_ticks", options.heartbeat_ticks);
  QUORATE_CHECK(options.append_entries_max > 0 && options.inflight_messages_max > 0
                && options.inflight_bytes_max > 0 && options.writes_in_flight_max > 0);
  QUORATE_CHECK(options.tick_ms > 0);
  QUORATE_CHECK(self_.id && self_.storage, "id", self_.id.value);
  QUORATE_CHECK(hard_state_.current_term >= log_.last().entry_term, "term",
                hard_state_.current_term.value, "last_term", log_.last().entry_term.value);
  if (snapshot_) {
    applied_ = durable_snapshot_index_ = snapshot_->last.index;
    QUORATE_CHECK(term_at(applied_) == snapshot_->last.entry_term, "image", applied_.value);
  }
  compacted_index_ = paged_log_.start();
  assume_leader_lease_at_boot();
  // The stored commit index is only a hint: it may lag the real commit index, or point past the end
  // of a log that was discarded.
  commit_ = std::max(applied_, std::min(hard_state_.commit, log_.last().index));
  hard_state_.commit = commit_;
  reset_election_timer();
  if (from.campaign_within_ticks != 0)
    campaign_soon(from.campaign_within_ticks);
  invariant_checker_.check(*this);
}

// -- events ---------------------------------------------------------------------------------------

void core::step(envelope message) {
  invariant_check_guard guard{*this};
  if (!should_accept_message(message))
    return count_dropped_message();
  if (std::holds_alternative<not_member>(message.content))
    return on(message, std::get<not_member>(message.content)); // This message's term is ignored.
  if (reject_non_member(message) || ignores_pre_removal_leader(message) || !handle_term(message))
    return;
  std::visit([&](auto& x) { on(message, x); }, message.content);
}

/// Applies the term rule (thesis, 3.3). Returns false if the message needs no further handling.
bool core::handle_term(const envelope& m) {
  if (m.sender_term > hard_state_.current_term)
    return handle_newer_term(m);
  if (m.sender_term < hard_state_.current_term)
    return handle_older_term(m);
  return true;
}

bool core::handle_newer_term(const envelope& m) {
  if (std::holds_alternative<pre_vote>(m.content))
    return true; // A pre-vote doesn't advance the term.
  if (const auto* response = std::get_if<pre_vote_reply>(&m.content); response && response->granted)
    return true;
  if (const auto* vote_request = std::get_if<vote>(&m.content);
      vote_request && !vote_request->transfer && (has_live_leader() || is_within_leader_lease())
      && !mutated(mutant::vote_disturbs_followers))
    return false; // A node with a live leader ignores the request and its term (thesis, 4.2.3).
  become_follower(m.sender_term, is_leader_message(m.content) ? m.from : replica{});
  return true;
}

bool core::handle_older_term(const envelope& m) {
  if (std::holds_alternative<pre_vote>(m.content))
    // Let the handler reject the pre-vote, so that the sender learns the newer term (canonical/raft
    // #279).
    return true;
  if (std::holds_alternative<pre_vote_reply>(m.content))
    return true; // A voter in an older term may still grant a pre-vote for our next term.
  if (std::holds_alternative<vote>(m.content)) {
    reply(m, vote_reply{false});
  } else if (is_leader_message(m.content)) {
    // The rejection tells a stale leader about the newer term.
    reply(m, append_rejected{log_index{}, log_.last(), 0});
  }
  return mutated(mutant::old_vote_counts) && std::holds_alternative<vote_reply>(m.content);
}

void core::tick() {
  invariant_check_guard guard{*this};
  ++now_tick_;
  disk_stall_timer_.record_position(persistence_.last_durable_write().value,
                                    persistence_.last_submitted_write().value, now_tick_);
  if (auto* self = std::get_if<leader>(&role_))
    tick_leader(*self);
  else
    tick_non_leader();
}

void core::tick_leader(leader& self) {
  // Check-quorum (thesis, 6.2): the other voters may already have a new leader.
  if (!has_quorum_contact(self) && !mutated(mutant::quorum_contact_unchecked))
    return become_follower(hard_state_.current_term, replica{});
  for (auto& [id, peer] : self.peers)
    peer.update_stall_timer(log_.last().index, now_tick_);
  if (!step_down_if_disk_stalls(self))
    return;
  advance_leadership_transfer(self);
  if (++self.heartbeat_elapsed >= options_.heartbeat_ticks)
    send_heartbeats(self);
}

void core::tick_non_leader() {
  ++election_elapsed_;
  if (auto* self = std::get_if<follower>(&role_))
    expire_forwarded_reads(*self);
  // A sole voter campaigns immediately, unless it follows a leader that is being removed, which may
  // still lead and hold a read lease.
  bool alone = std::holds_alternative<follower>(role_) && is_sole_voter() && !leader_.id;
  if (is_within_leader_lease() || (election_elapsed_ < election_timeout_ && !alone))
    return;
  // Don't start another term while this term's vote requests still wait for the disk; otherwise a
  // node with a slow disk would never finish an election.
  if (const auto* self = std::get_if<candidate>(&role_);
      self && !persistence_.is_durable(self->own_vote_write))
    return;
  if (may_campaign() && !is_disk_stuck()) {
    campaign();
  } else if (leader_.id || !std::holds_alternative<follower>(role_)) {
    set_role(follower{}, replica{}); // A node that can't campaign only clears its leader.
  }
}

void core::campaign_now() {
  invariant_check_guard guard{*this};
  if (std::holds_alternative<follower>(role_) && !leader_.id && may_campaign()
      && !is_within_leader_lease() && !is_disk_stuck())
    campaign();
}

void core::peer_down(node_id peer) {
  invariant_check_guard guard{*this};
  if (auto* self = std::get_if<leader>(&role_)) {
    if (auto found = self->peers.find(peer); found != self->peers.end()) {
      found->second.mark_unreachable();
      replication_due_ = true;
    }
  } else if (leader_.id && leader_.id == peer) {
    // A closed connection suggests a dead leader rather than a slow network. If that is wrong, the
    // other voters reject the pre-vote.
    set_role(follower{}, replica{});
    campaign_soon(2);
  }
}

void core::set_machine_state(machine_state state) {
  if (std::exchange(machine_state_, state) == state)
    return;
  invariant_check_guard guard{*this};
  QUORATE_CHECK(state == machine_state::ready || !is_leader(), describe());
  if (state != machine_state::ready && !std::holds_alternative<follower>(role_))
    set_role(follower{}, replica{});
}

void core::persisted(storage::write_sequence sequence) {
  invariant_check_guard guard{*this};
  auto done = persistence_.persisted(sequence);
  disk_stall_timer_.record_position(persistence_.last_durable_write().value,
                                    persistence_.last_submitted_write().value, now_tick_);
  if (done.received_snapshot)
    finish_snapshot_install(std::move(done.received_snapshot));
  else if (done.local_snapshot)
    compact_log_after_snapshot(*done.local_snapshot);
  if (auto* self = std::get_if<candidate>(&role_))
    count_own_vote(*self);
  if (auto* self = std::get_if<leader>(&role_))
    maybe_commit(*self);
}

// -- effects --------------------------------------------------------------------------------------

bool core::has_ready() const noexcept {
  const auto* self = std::get_if<leader>(&role_);
  bool round_due = self && may_start_read_index_round(*self);
  const auto* as_follower = std::get_if<follower>(&role_);
  round_due |= as_follower && !as_follower->reads_waiting.empty();
  return snapshot_to_apply_ || has_entries_to_apply() || replication_due_ || round_due
         || leadership_changed_ || (persistence_.can_start_write() && !should_defer_log_write())
         || persistence_.has_messages() || !confirmed_reads_.empty() || !failed_reads_.empty()
         || (snapshot_receiver_ && snapshot_receiver_->has_pieces());
}

ready core::take_ready() {
  invariant_check_guard guard{*this};
  ready out;
  out.snapshot_to_install = std::exchange(snapshot_to_apply_, nullptr);
  out.committed = take_committed();
  if (std::any_of(out.committed.begin(), out.committed.end(),
                  [](const entry& x) { return x.config != nullptr || x.kind == entry_kind::noop; }))
    on_config_or_noop_applied();
  if (auto* self = std::get_if<leader>(&role_)) {
    start_read_index_round(*self);
    replicate(*self);
  } else if (auto* as_follower = std::get_if<follower>(&role_)) {
    request_read_index(*as_follower);
  }
  if (!should_defer_log_write())
    out.write = persistence_.take_write(log_, hard_state_);
  out.messages = persistence_.take_messages();
  out.reads = std::exchange(confirmed_reads_, {});
  out.failed_reads = std::exchange(failed_reads_, {});
  out.snapshot_needed = snapshot_needed_ && is_leader();
  out.leadership_changed = std::exchange(leadership_changed_, false);
  if (snapshot_receiver_)
    out.received_pieces = snapshot_receiver_->take_pieces();
  out.log_page_requests = std::exchange(log_page_requests_, {});
  return out;
}

// -- observers ------------------------------------------------------------------------------------

status core::current_status() const {
  const auto* self = std::get_if<leader>(&role_);
  status now;
  now.role = static_cast<role_kind>(role_.index() + 1);
  now.current_term = hard_state_.current_term;
  now.leader = leader_.id;
  now.commit = commit_;
  now.applied = applied_;
  now.durable_index = persistence_.durable_index();
  now.last_log_position = log_.last();
  now.first_index = log_index{sendable_log_start().value + 1};
  now.snapshot_index = snapshot_ != nullptr ? snapshot_->last.index : log_index{};
  now.has_committed_in_term = self && has_committed_in_term(*self);
  now.is_transferring_leadership = self && self->active_transfer;
  now.active_config = configs_.active().version;
  now.joint = configs_.active().joint();
  now.now_tick = now_tick_;
  now.campaign_suppressed = campaign_suppressed_;
  now.election_elapsed = election_elapsed_;
  now.election_timeout = election_timeout_;
  now.is_disk_stuck = is_disk_stuck();
  return now;
}

std::vector<peer_status> core::peers() const {
  std::vector<peer_status> statuses;
  const auto* self = std::get_if<leader>(&role_);
  if (self == nullptr)
    return statuses;
  statuses.reserve(self->peers.size());
  for (const auto& [id, peer] : self->peers) {
    peer_status info;
    info.peer = peer.peer();
    info.learner = !has_voter(configs_.active(), peer.peer());
    info.match = peer.match();
    info.ticks_since_contact = peer.ticks_since_contact(now_tick_);
    info.has_replied = peer.has_replied();
    info.caught_up = peer.caught_up(log_.last().index, now_tick_, options_.election_ticks,
                                    options_.catch_up_lag_max);
    info.is_stalled = peer.is_stalled(now_tick_, options_.election_ticks);
    info.acked_snapshot_bytes = peer.acked_snapshot_bytes();
    statuses.push_back(info);
  }
  return statuses;
}

const configuration& core::active_config() const noexcept {
  return configs_.active();
}

const configuration& core::committed_config() const noexcept {
  return configs_.config_at(commit_);
}

const configuration& core::config_at(log_index index) const {
  return configs_.config_at(index);
}

const log& core::entries() const noexcept {
  return log_;
}

const counters& core::counts() const noexcept {
  return counts_;
}

const storage::hard_state& core::hard_state() const noexcept {
  return hard_state_;
}

const replica& core::self() const noexcept {
  return self_;
}

} // namespace quorate::raft
