#include "runtime/raft/progress.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <utility>

namespace quorate::raft {

// -- inflight_window ------------------------------------------------------------------------------

inflight_window::inflight_window(bounds capacity) : capacity_(capacity) {
  QUORATE_CHECK(capacity_.messages_max > 0 && capacity_.bytes_max > 0);
}

void inflight_window::add(log_index last, std::size_t bytes) {
  QUORATE_CHECK(!full(), "size", sent_appends_.size(), "bytes", bytes_);
  QUORATE_CHECK(sent_appends_.empty() || sent_appends_.back().last_index < last, "last",
                last.value);
  sent_appends_.push_back({last, bytes});
  bytes_ += bytes;
}

void inflight_window::free_acknowledged(log_index match) {
  while (!sent_appends_.empty() && sent_appends_.front().last_index <= match) {
    bytes_ -= sent_appends_.front().bytes;
    sent_appends_.pop_front();
  }
}

// -- progress -------------------------------------------------------------------------------------

progress::progress(replica peer, const initial_state& from)
  : peer_(peer),
    next_(from.next),
    first_valid_round_(from.first_valid_round),
    last_contact_tick_(from.now_tick),
    inflight_appends_(from.inflight),
    catch_up_target_index_(from.leader_last_index),
    catch_up_start_tick_(from.now_tick) {
  stall_timer_.record_position(0, 0, from.now_tick);
  QUORATE_CHECK(next_.value > 0);
}

bool progress::may_send_entries() const noexcept {
  switch (state_) {
  case progress_state::probe:
    return !probe_sent_;
  case progress_state::replicate:
    return !inflight_appends_.full();
  case progress_state::snapshot:
    return false;
  }
  return false;
}

void progress::on_append_sent(log_index last, log_index commit, std::size_t bytes) {
  QUORATE_CHECK(state_ != progress_state::snapshot, describe());
  heartbeat_acked_ = false;
  on_commit_sent(commit);
  if (state_ == progress_state::probe) {
    probe_sent_ = true;
  } else if (bytes != 0) {
    QUORATE_CHECK(last >= next_, "last", last.value, describe());
    inflight_appends_.add(last, bytes);
    next_.value = last.value + 1;
  }
}

void progress::on_commit_sent(log_index commit) noexcept {
  sent_commit_ = std::max(sent_commit_, commit);
}

void progress::begin_snapshot(snapshot_sender image) {
  state_ = progress_state::snapshot;
  snapshot_transfer_ = std::move(image);
  heartbeat_acked_ = false;
  probe_sent_ = false;
  inflight_appends_.clear();
}

void progress::record_reply(std::uint64_t now, std::uint64_t round) noexcept {
  has_replied_ = true;
  last_contact_tick_ = now;
  acked_round_ = std::max(acked_round_, round);
}

void progress::on_append_accepted(log_index match, log_index first) {
  match_ = std::max(match_, match);
  next_ = std::max(next_, log_index{match_.value + 1});
  inflight_appends_.free_acknowledged(match_);
  if (state_ == progress_state::probe && match == match_) {
    state_ = progress_state::replicate;
    next_.value = match_.value + 1;
    inflight_appends_.clear();
  } else if (state_ == progress_state::snapshot && match_.value + 1 >= first.value) {
    // The log now covers the peer's position, so the snapshot is no longer needed.
    state_ = progress_state::replicate;
    next_.value = match_.value + 1;
    snapshot_transfer_.reset();
  } else if (state_ == progress_state::snapshot
             && match_ >= snapshot_transfer_->last_included().index) {
    // The peer has the snapshot, but the log has been compacted further in the meantime.
    become_probe();
  }
}

bool progress::on_append_rejected(log_index previous, log_index agreement) {
  // Ignore a stale rejection, which would repeat or skip entries (CCF #5991, openraft #1500).
  bool current = (state_ == progress_state::probe && previous.value + 1 == next_.value)
                 || (state_ == progress_state::replicate && previous > match_);
  if (mutated(mutant::match_moves_down))
    match_ = std::min(match_, agreement);
  if (!current)
    return false;
  auto retry_from = std::max(match_.value + 1, std::min(previous.value, agreement.value + 1));
  // The rejection contradicts the peer's earlier acknowledgement, so `next` can't move back. An
  // immediate retry would loop at network speed.
  if (state_ == progress_state::probe && retry_from >= next_.value)
    return false;
  become_probe();
  next_.value = retry_from;
  return true;
}

void progress::on_heartbeat_reply() noexcept {
  probe_sent_ = false;
  heartbeat_acked_ = true;
}

void progress::mark_unreachable() noexcept {
  if (state_ == progress_state::replicate || state_ == progress_state::snapshot)
    become_probe();
}

void progress::become_probe() noexcept {
  state_ = progress_state::probe;
  next_.value = match_.value + 1;
  probe_sent_ = false;
  snapshot_transfer_.reset();
  if (!mutated(mutant::window_not_freed))
    inflight_appends_.clear();
}

void progress::update_catch_up_round(log_index last, std::uint64_t now) noexcept {
  if (match_ < catch_up_target_index_)
    return;
  last_catch_up_round_ticks_ = now - catch_up_start_tick_;
  catch_up_target_index_ = last;
  catch_up_start_tick_ = now;
}

bool progress::caught_up(log_index last, std::uint64_t now, std::uint64_t election_ticks,
                         std::uint64_t lag_max) const noexcept {
  if (!has_replied_ || ticks_since_contact(now) >= election_ticks || match_.value == 0
      || is_stalled(now, election_ticks))
    return false;
  if (last.value - match_.value <= lag_max)
    return true;
  // The peer counts as caught up if the last catch-up round took less than an election timeout and
  // the current round hasn't taken that long yet.
  return last_catch_up_round_ticks_ < election_ticks && now - catch_up_start_tick_ < election_ticks;
}

std::string progress::describe() const {
  static constexpr const char* names[] = {"", "probe", "replicate", "snapshot"};
  auto text = short_id(peer_.id) + ' ' + names[static_cast<std::size_t>(state_)] + " match "
              + std::to_string(match_.value) + " next " + std::to_string(next_.value);
  if (inflight_appends_.size() != 0)
    text += " inflight " + std::to_string(inflight_appends_.size());
  if (snapshot_transfer_)
    text += " image " + snapshot_transfer_->describe();
  return text;
}

} // namespace quorate::raft
