// Replication (thesis, 3.5), pipelined and with back-tracking by terms (10.2.1, 5.3 of the paper).
//
// A leader doesn't send appends while handling an event; it marks replication as due, and
// `take_ready` sends them. All proposals between two `take_ready` calls therefore share one append,
// and the commit index is piggybacked on later entries.

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/raft/core.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace quorate::raft {

namespace {

/// Entries of at least this size are sent without waiting for a batch.
constexpr std::size_t unbatched_entry_bytes_min = std::size_t{16} << 10;

/// Checks that the entries are consecutive, and that their terms never decrease or exceed
/// `sender_term`.
bool well_formed(const append& request, term sender_term) {
  auto end = request.previous;
  for (const auto& item : request.entries) {
    if (item.index.value != end.index.value + 1 || item.entry_term < end.entry_term
        || (item.kind == entry_kind::membership) != (item.config != nullptr))
      return false;
    end = {item.index, item.entry_term};
  }
  return end.entry_term <= sender_term;
}

} // namespace

// -- the follower's side --------------------------------------------------------------------------

void core::on_leader_contact(const envelope& m) {
  // Two leaders in one term would violate election safety.
  QUORATE_CHECK(!is_leader() && (!leader_.id || leader_ == m.from), "from", m.from.id.value,
                describe());
  if (!std::holds_alternative<follower>(role_) || leader_ != m.from)
    become_follower(hard_state_.current_term, m.from);
  election_elapsed_ = 0;
  campaign_suppressed_ = false;
  extend_leader_lease();
}

void core::on(const envelope& m, append& request) {
  if (!well_formed(request, m.sender_term))
    return count_dropped_message();
  on_leader_contact(m);
  if (installing_snapshot_) // The log is frozen until the snapshot is durable; the leader will
                            // retry.
    return;
  if (request.previous.index < commit_) {
    // All logs match through `commit_`, so skip the entries up to that index.
    auto known = std::min(commit_.value - request.previous.index.value,
                          std::uint64_t{request.entries.size()});
    request.entries.erase(request.entries.begin(),
                          request.entries.begin() + static_cast<std::ptrdiff_t>(known));
    if (request.entries.empty())
      return reply_when_durable(persistence_.sequence_for_log_index(commit_), m,
                                append_accepted{commit_, request.round});
    request.previous = {commit_, *log_.term_at(commit_)};
  }
  if (!accepts_entries_ && !request.entries.empty())
    return count_dropped_message();
  accept_entries(m, request);
}

void core::accept_entries(const envelope& m, append& request) {
  if (!log_.contains(request.previous))
    return reply(m, append_rejected{request.previous.index,
                                    log_.last_possible_match(request.previous), request.round});
  log_index verified{request.previous.index.value + request.entries.size()};
  store_entries(std::move(request.entries));
  if (mutated(mutant::truncate_without_conflict))
    truncate_from(log_index{std::max(verified, commit_).value + 1});
  extend_leader_lease(); // The new entries may have changed the configured lease duration.
  // Commit only through `verified`, because later local entries may differ from the leader's.
  auto limit = mutated(mutant::commit_beyond_verified) ? log_.last().index : verified;
  const bool is_acknowledged = std::exchange(std::get<follower>(role_).accepted_index, verified)
                               == verified;
  if (auto commit = std::min(request.commit, limit); commit > commit_) {
    advance_commit(commit);
    // The append only announces a commit. If the earlier reply was lost, the leader asks again.
    if (is_acknowledged && verified == request.previous.index)
      return;
  }
  auto after = persistence_.sequence_for_log_index(verified);
  if (mutated(mutant::append_acked_before_durable))
    after = {};
  reply_when_durable(after, m, append_accepted{verified, request.round});
}

/// Stores entries, truncating only on a real conflict. Otherwise a delayed append could remove
/// acknowledged entries (CCF #5991).
void core::store_entries(std::vector<entry> entries) {
  for (auto& item : entries) {
    auto local_term = log_.term_at(item.index);
    if (local_term && (*local_term == item.entry_term || mutated(mutant::conflict_kept)))
      continue;
    if (local_term)
      truncate_from(item.index);
    store_entry(std::move(item));
  }
}

void core::store_entry(entry x) {
  log_.append_entry(std::move(x));
  persistence_.on_entries_appended();
  const auto& stored = log_.entry_at(log_.last().index);
  if (stored.config)
    configs_.activate(stored); // Takes effect on append, committed or not.
}

void core::truncate_from(log_index from) {
  QUORATE_CHECK(!is_leader(), describe()); // A leader only appends to its own log.
  QUORATE_CHECK(from > commit_, "from", from.value, describe());
  if (from > log_.last().index)
    return;
  log_.truncate_from(from);
  persistence_.on_log_truncated(from);
  if (!mutated(mutant::config_survives_truncation))
    configs_.truncate_from(from);
}

void core::on(const envelope& m, const heartbeat& request) {
  on_leader_contact(m);
  if (request.commit > log_.last().index) {
    count_dropped_message(); // The heartbeat refers to a log that this node has since dropped.
  } else if (request.commit > commit_ && !installing_snapshot_) {
    advance_commit(request.commit); // The leader has capped this index at our match index.
  }
  reply(m, heartbeat_reply{request.round});
}

// -- the leader's side ----------------------------------------------------------------------------

result<log_position> core::propose(std::vector<shared_bytes> commands, std::uint64_t log_time_ms) {
  invariant_check_guard guard{*this};
  QUORATE_CHECK(!commands.empty());
  std::size_t bytes = 0;
  for (const auto& payload : commands) {
    if (auto fits = check_entry_size(payload); !fits)
      return fits.error();
    bytes += payload.size();
  }
  const auto self = admit_proposal(bytes);
  if (!self)
    return self.error();
  log_position first{log_index{log_.last().index.value + 1}, hard_state_.current_term};
  for (auto& payload : commands) {
    ++counts_.proposals;
    entry added;
    added.kind = entry_kind::command;
    added.payload = std::move(payload);
    added.log_time_ms = log_time_ms;
    append_as_leader(**self, std::move(added));
  }
  return first;
}

result<log_position> core::propose_noop() {
  invariant_check_guard guard{*this};
  const auto self = admit_proposal(0);
  if (!self)
    return self.error();
  ++counts_.proposals;
  entry x;
  x.kind = entry_kind::noop;
  return log_position{append_as_leader(**self, std::move(x)), hard_state_.current_term};
}

/// Rejects an entry that is too large for a network frame, because it would block the replication
/// of all later entries.
result<void> core::check_entry_size(const shared_bytes& payload) {
  if (payload.size() <= limits::entry_bytes_max || mutated(mutant::oversized_entry_appended))
    return {};
  ++counts_.proposals_refused;
  return make_error(errc::value_too_large,
                    "The log entry has " + std::to_string(payload.size()) + " bytes; at most "
                      + std::to_string(limits::entry_bytes_max) + " can be replicated.");
}

/// Returns the leader state if this node leads and can accept `bytes` of new commands.
result<leader*> core::admit_proposal(std::size_t bytes) {
  auto refuse = [this](errc code) {
    ++counts_.proposals_refused;
    return error_with_leader_hint(code);
  };
  auto* self = std::get_if<leader>(&role_);
  if (self == nullptr)
    return refuse(errc::not_leader);
  if (self->active_transfer)
    return refuse(errc::transfer_in_progress);
  // With nothing uncommitted, accept any size; otherwise a large proposal could never be accepted.
  if (self->uncommitted_bytes != 0
      && self->uncommitted_bytes + bytes > options_.uncommitted_bytes_max)
    return refuse(errc::overloaded);
  return self;
}

log_index core::append_as_leader(leader& self, entry added) {
  added.index.value = log_.last().index.value + 1;
  added.entry_term = hard_state_.current_term;
  auto index = added.index;
  self.uncommitted_bytes += approximate_entry_bytes(added);
  bool changes = added.config != nullptr;
  store_entry(std::move(added));
  replication_due_ = true;
  if (changes)
    on_config_appended(self);
  maybe_commit(self);
  return index;
}

progress* core::record_peer_reply(leader& self, const envelope& m, std::uint64_t round) {
  auto found = self.peers.find(m.from.id);
  if (found == self.peers.end() || found->second.peer() != m.from
      || (round < found->second.first_valid_round() && !mutated(mutant::old_answers_count)))
    return nullptr;
  found->second.record_reply(now_tick_, round);
  if (m.config == configs_.active().version)
    found->second.record_lease_ack(round);
  return &found->second;
}

void core::on(const envelope& m, const append_accepted& response) {
  auto* self = std::get_if<leader>(&role_);
  auto* peer = self ? record_peer_reply(*self, m, response.round) : nullptr;
  if (peer == nullptr)
    return;
  if (response.match > log_.last().index)
    return count_dropped_message(); // The reply refers to a different log.
  peer->on_append_accepted(response.match, log_index{sendable_log_start().value + 1});
  peer->update_catch_up_round(log_.last().index, now_tick_);
  replication_due_ = true;
  maybe_commit(*self);
  confirm_reads(*self);
  if (self->active_transfer && self->active_transfer->target == m.from)
    advance_leadership_transfer(*self);
}

void core::on(const envelope& m, const append_rejected& response) {
  auto* self = std::get_if<leader>(&role_);
  auto* peer = self ? record_peer_reply(*self, m, response.round) : nullptr;
  if (peer == nullptr)
    return;
  // Skip whole terms, back to the last position where the logs could match.
  auto agreement = log_.last_possible_match(response.hint);
  if (agreement.index <= log_.position_before_first().index)
    agreement = paged_log_.last_possible_match({agreement.index, response.hint.entry_term});
  if (peer->on_append_rejected(response.previous, agreement.index))
    replication_due_ = true;
  confirm_reads(*self);
}

void core::on(const envelope& m, const heartbeat_reply& response) {
  auto* self = std::get_if<leader>(&role_);
  if (self == nullptr)
    return;
  const auto known = self->peers.find(m.from.id);
  const bool has_replied_in_tick = known != self->peers.end()
                                   && known->second.ticks_since_contact(now_tick_) == 0;
  auto* peer = record_peer_reply(*self, m, response.round);
  if (peer == nullptr)
    return;
  // Each round of reads has a heartbeat, but one check for lost appends per tick is enough.
  if (!has_replied_in_tick || peer->state() != progress_state::replicate)
    peer->on_heartbeat_reply();
  replication_due_ |= peer->match() < log_.last().index
                      || peer->state() != progress_state::replicate;
  confirm_reads(*self);
}

void core::set_round_clock(std::uint64_t now_us) noexcept {
  round_clock_us_ = now_us;
  if (const auto due_us = round_due_us())
    replication_due_ |= now_us >= *due_us;
}

std::optional<std::uint64_t> core::round_due_us() const noexcept {
  const auto* self = std::get_if<leader>(&role_);
  return self != nullptr ? self->pacer.due_us(log_.last().index) : std::nullopt;
}

void core::replicate(leader& self) {
  if (!std::exchange(replication_due_, false))
    return;
  const auto last = log_.last().index;
  // A sole voter, and a new leader, have committed entries that were never released.
  const bool is_paced = round_clock_us_ && self.pacer.released() >= commit_ && !self.active_transfer
                        && !is_full_batch(log_index{self.pacer.released().value + 1}, last);
  if (is_paced)
    self.pacer.update(last, commit_, *round_clock_us_);
  else
    self.pacer.release(last, round_clock_us_.value_or(0));
  self.highest_sent_index = {};
  bool alone = true;
  for (auto& [id, peer] : self.peers) {
    replicate_to(self, peer);
    if (!has_voter(configs_.active(), peer.peer()))
      continue;
    alone = false;
    const bool busy = peer.state() == progress_state::replicate;
    self.highest_sent_index = std::max(self.highest_sent_index,
                                       busy ? log_index{peer.next().value - 1} : last);
  }
  if (alone)
    self.highest_sent_index = log_index{std::numeric_limits<std::uint64_t>::max()};
}

/// Returns whether the leader should delay writing new entries until it has sent them. They can't
/// commit before another voter has them anyway, and the delay lets more entries share one fsync.
bool core::should_defer_log_write() const noexcept {
  const auto* self = std::get_if<leader>(&role_);
  return self != nullptr && persistence_.next_write_has_only_entries()
         && self->highest_sent_index <= persistence_.last_submitted_index();
}

void core::replicate_to(leader& self, progress& peer) {
  if (peer.state() == progress_state::snapshot)
    return send_snapshot_chunks(self, peer);
  if (peer.next() <= sendable_log_start())
    return start_sending_snapshot(self, peer);
  const auto last = peer.state() == progress_state::replicate ? self.pacer.released()
                                                              : log_.last().index;
  const bool is_in_memory = peer.next() >= log_.first_index();
  if (!is_in_memory)
    request_log_page(peer);
  std::size_t sent = 0;
  while (is_in_memory && sent < limits::appends_per_burst_max && peer.may_send_entries()
         && peer.next() <= last
         && (peer.inflight().size() == 0 || is_full_batch(peer.next(), last))) {
    const auto count = std::min<std::uint64_t>(last.value - peer.next().value + 1,
                                               options_.append_entries_max);
    send_append(self, peer, log_.slice_bounded(peer.next(), count, options_.append_bytes_max));
    ++sent;
  }
  bool replicating = peer.state() == progress_state::replicate;
  bool probes = !replicating && peer.may_send_entries();
  bool sends_commit = replicating && peer.may_send_entries() && peer.sent_commit() < commit_;
  // The peer acknowledged a heartbeat but still lags. Send an empty append, because the whole
  // window may have been lost.
  bool checks_for_loss = replicating && peer.heartbeat_acked() && peer.match() < last;
  if (sent == 0 && (probes || sends_commit || checks_for_loss))
    send_append(self, peer, {});
}

/// Returns whether these entries are worth an append of their own. Each append costs an fsync and
/// two thread wake-ups, which dominate the cost of a small write.
bool core::is_full_batch(log_index first, log_index last) const {
  return first <= last
         && (last.value - first.value + 1 >= options_.append_batch_entries_min
             || approximate_entry_bytes(log_.entry_at(last)) >= unbatched_entry_bytes_min);
}

void core::send_append(leader& self, progress& peer, std::vector<entry> entries) {
  log_index before{peer.next().value - 1};
  auto before_term = term_at(before);
  QUORATE_CHECK(before_term.has_value(), peer.describe());
  QUORATE_CHECK(entries.empty() || entries.front().index == peer.next(), peer.describe());
  log_index last{before.value + entries.size()};
  std::size_t bytes = 0;
  for (const auto& x : entries)
    bytes += approximate_entry_bytes(x);
  peer.on_append_sent(last, commit_, bytes);
  send(peer.peer(),
       append{{before, *before_term}, std::move(entries), commit_, self.heartbeat_round});
}

void core::send_heartbeats(leader& self) {
  self.heartbeat_elapsed = 0;
  if (configs_.active().lease_ms != 0)
    advance_heartbeat_round(self); // Each heartbeat round renews the read lease.
  for (auto& [id, peer] : self.peers)
    send_heartbeat(self, peer);
}

void core::send_heartbeat(leader& self, progress& peer) {
  auto commit = mutated(mutant::heartbeat_commits_all) ? commit_ : std::min(peer.match(), commit_);
  peer.on_commit_sent(commit);
  send(peer.peer(), heartbeat{commit, self.heartbeat_round});
}

} // namespace quorate::raft
