// Snapshots (thesis, chapter 5): taking them, sending them in chunks to a peer that lags behind the
// log, and installing them.

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/raft/core.hpp"

#include <algorithm>
#include <utility>

namespace quorate::raft {

// -- taking ---------------------------------------------------------------------------------------

void core::compact(log_index index, shared_bytes image, log_index retain_after) {
  record_snapshot(index, {{}, {}, std::move(image)}, retain_after);
}

void core::compact(log_index index, snapshot_file file, log_index retain_after) {
  record_snapshot(index, {{}, {}, {}, file}, retain_after);
}

/// Completes the position and the configuration of `taken`, and makes it the newest snapshot.
void core::record_snapshot(log_index index, snapshot taken, log_index retain_after) {
  invariant_check_guard guard{*this};
  QUORATE_CHECK(index <= applied_, "at", index.value, describe());
  const auto before = snapshot_ != nullptr ? snapshot_->last.index : log_index{};
  // An older local snapshot is useless during or after the installation of a received snapshot.
  if (installing_snapshot_ || index.value == 0 || index < before
      || (index == before && !snapshot_data_freed_))
    return;
  snapshot_data_freed_ = false;
  if (std::exchange(snapshot_needed_, false) && is_leader()) {
    replication_due_ = true;
    // Retain the snapshot even if the peer that needs it is briefly unreachable.
    snapshot_last_used_tick_ = now_tick_;
  }
  if (index == before && !taken.file) { // This snapshot is already on disk.
    snapshot_ = std::make_shared<const snapshot>(
      snapshot{snapshot_->last, snapshot_->config, std::move(taken.image)});
    return;
  }
  auto at_term = term_at(index);
  QUORATE_CHECK(at_term.has_value(), "at", index.value, describe());
  taken.last = {index, *at_term};
  // Record the configuration at the snapshot's index, because a later change may never commit
  // (NuRaft #111, canonical #250).
  taken.config = mutated(mutant::snapshot_of_active_config) ? configs_.active()
                                                            : configs_.config_at(index);
  snapshot_ = std::make_shared<const snapshot>(std::move(taken));
  retain_after_ = retain_after;
  configs_.discard_before(index);
  persistence_.on_snapshot_taken(snapshot_);
}

bool core::is_catch_up_data_needed(log_index up_to, bool by_silent_peers) const {
  const auto* self = std::get_if<leader>(&role_);
  if (self == nullptr || snapshot_last_used_tick_ == 0
      || now_tick_ - snapshot_last_used_tick_ >= options_.snapshot_retention_ticks)
    return false;
  const auto needed_below = std::max(up_to, snapshot_ ? snapshot_->last.index : log_index{});
  return std::any_of(self->peers.begin(), self->peers.end(), [&](const auto& entry) {
    const auto& peer = entry.second;
    return peer.match() < needed_below
           && (by_silent_peers || peer.ticks_since_contact(now_tick_) < options_.election_ticks);
  });
}

void core::release_catch_up_data(log_index up_to, bool waits_for_silent_peers) {
  invariant_check_guard guard{*this};
  QUORATE_CHECK(up_to <= applied_, "to", up_to.value, describe());
  if (is_catch_up_data_needed(up_to, waits_for_silent_peers))
    return;
  free_entries(up_to);
  if (snapshot_ == nullptr || snapshot_data_freed_)
    return;
  snapshot_ = std::make_shared<const snapshot>(snapshot{snapshot_->last, snapshot_->config, {}});
  snapshot_data_freed_ = true;
}

/// Compacts the log once a local snapshot is durable, retaining some entries for lagging followers.
void core::compact_log_after_snapshot(const snapshot& durable) {
  auto end = std::min({durable.last.index, applied_, persistence_.durable_index()});
  if (mutated(mutant::log_compacted_beyond_snapshot))
    end = applied_;
  compaction_target_ = std::max(
    log_index{end.value - std::min(end.value, options_.retained_entries)},
    std::min(end, retain_after_));
  previous_snapshot_index_ = std::exchange(durable_snapshot_index_, durable.last.index);
  compact_log();
}

void core::compact_log() {
  const auto up_to = limit_compaction_for_peers(compaction_target_);
  if (up_to <= compacted_index_ || installing_snapshot_)
    return;
  compacted_index_ = up_to;
  free_entries(up_to);
  paged_log_.compact_to(up_to);
  persistence_.on_log_compacted(up_to);
}

// -- sending --------------------------------------------------------------------------------------

void core::start_sending_snapshot(leader& self, progress& peer) {
  // Skip an unresponsive peer; its next heartbeat reply triggers another attempt.
  if (!peer.has_replied() || peer.ticks_since_contact(now_tick_) >= options_.election_ticks)
    return;
  const bool has_bytes = !snapshot_data_freed_ || mutated(mutant::released_image_sent);
  if (snapshot_ == nullptr || !has_bytes || snapshot_->last.index < sendable_log_start()) {
    ++counts_.snapshots_requested;
    snapshot_needed_ = true;
    return;
  }
  ++counts_.snapshots_sent;
  snapshot_sender::flow_limits flow{options_.snapshot_chunk_bytes,
                                    options_.snapshot_chunks_in_flight_max};
  peer.begin_snapshot({snapshot_, flow, now_tick_});
  send_snapshot_chunks(self, peer);
}

void core::send_snapshot_chunks(leader& self, progress& peer) {
  if (peer.ticks_since_contact(now_tick_) >= options_.election_ticks)
    return;
  snapshot_last_used_tick_ = now_tick_;
  auto& sending = peer.snapshot_transfer();
  if (peer.heartbeat_acked())
    sending.retry_on_timeout(now_tick_, options_.election_ticks);
  while (sending.may_send_chunk()) {
    ++counts_.snapshot_chunks_sent;
    send(peer.peer(), sending.next_chunk(self.heartbeat_round));
  }
}

void core::on(const envelope& m, const install_snapshot_reply& response) {
  auto* self = std::get_if<leader>(&role_);
  auto* peer = self ? record_peer_reply(*self, m, response.round) : nullptr;
  if (peer == nullptr)
    return;
  confirm_reads(*self);
  if (peer->state() != progress_state::snapshot
      || peer->snapshot_transfer().last_included() != response.last)
    return; // The reply is for an earlier snapshot.
  peer->snapshot_transfer().on_chunk_reply(response.next_offset, response.gap, response.round,
                                           now_tick_);
  replication_due_ = true;
}

// -- receiving ------------------------------------------------------------------------------------

void core::on(const envelope& m, const install_snapshot& part) {
  if (!well_formed(part, m.sender_term, options_.snapshot_bytes_max)
      || (options_.has_paged_disk && part.total_bytes == 0))
    return count_dropped_message();
  on_leader_contact(m);
  if (installing_snapshot_) // A snapshot is being written; the leader retransmits if necessary.
    return;
  if (part.last.index <= commit_) { // A stale snapshot must not replace newer state (NuRaft #407).
    snapshot_receiver_.reset();
    return reply_when_durable(persistence_.sequence_for_log_index(commit_), m,
                              append_accepted{commit_, part.round});
  }
  // The log already covers the snapshot, and may have later entries to preserve (willemt/raft #49).
  if (log_.contains(part.last) && !mutated(mutant::image_wipes_longer_log)) {
    snapshot_receiver_.reset();
    advance_commit(part.last.index);
    return reply_when_durable(persistence_.sequence_for_log_index(part.last.index), m,
                              append_accepted{part.last.index, part.round});
  }
  const bool continues = snapshot_receiver_ && snapshot_receiver_->is_same_snapshot(part);
  // The disk has had space for the whole file, and the snapshot will free the space of the log.
  const bool has_space = continues && options_.has_paged_disk && snapshot_receiver_->size() != 0;
  if ((!accepts_entries_ && !has_space) || now_tick_ < snapshots_refused_until_tick_)
    return count_dropped_message();
  // Receive one snapshot at a time: the current leader's snapshot replaces any other partial
  // snapshot.
  const auto start_over = [&] {
    snapshot_receiver_ = std::make_unique<snapshot_receiver>(
      part, options_.snapshot_reserve_bytes_max, options_.has_paged_disk);
  };
  if (!continues)
    start_over();
  const auto taken = snapshot_receiver_->add_chunk(part);
  if (taken == snapshot_receiver::result::checksum_mismatch)
    start_over();
  deferred_chunk_.reset();
  if (snapshot_receiver_->awaits_disk(options_.unstored_snapshot_bytes_max)) {
    deferred_chunk_ = m;
    return;
  }
  if (taken == snapshot_receiver::result::complete)
    return start_snapshot_install(m, part.round);
  bool gap = taken == snapshot_receiver::result::gap
             || taken == snapshot_receiver::result::checksum_mismatch;
  reply(m, install_snapshot_reply{part.last, snapshot_receiver_->size(), gap, part.round});
}

/// Starts writing a fully received snapshot. The in-memory log is frozen until the snapshot is
/// durable.
void core::start_snapshot_install(const envelope& m, std::uint64_t round) {
  installing_snapshot_ = std::exchange(snapshot_receiver_, nullptr)->finish();
  persistence_.on_snapshot_received(installing_snapshot_);
  auto after = persistence_.sequence_for_all_changes();
  if (mutated(mutant::image_acked_before_durable))
    after = {};
  reply_when_durable(after, m, append_accepted{installing_snapshot_->last.index, round});
}

/// Resets the in-memory state after a received snapshot has replaced the log on disk.
void core::finish_snapshot_install(std::shared_ptr<const snapshot> image) {
  QUORATE_CHECK(image == installing_snapshot_ && !is_leader(), describe());
  QUORATE_CHECK(image->last.index > commit_, "image", image->last.index.value, describe());
  ++counts_.snapshots_installed;
  installing_snapshot_ = nullptr;
  log_.reset(image->last);
  paged_log_ = paged_log{image->last};
  replayed_entries_.clear();
  durable_snapshot_index_ = image->last.index;
  configs_.reset(image->last.index, std::make_shared<const configuration>(image->config));
  commit_ = image->last.index;
  applied_ = commit_;
  hard_state_.commit = commit_;
  snapshot_ = image;
  snapshot_data_freed_ = false;
  compacted_index_ = snapshot_->last.index;
  snapshot_to_apply_ = std::move(image);
}

} // namespace quorate::raft
