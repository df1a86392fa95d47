// The leader's view of one peer's log, and flow control for that peer (thesis, 10.2.1; `Progress`
// in etcd).
//
//             accepted                     window full: waits for replies
//   probe ───────────────► replicate ◄──┐
//     ▲ ▲                     │  │      │ accepted, from where the log is still kept
//     │ └── rejected, ────────┘  │      │
//     │     unreachable          │      │
//     │                          ▼      │
//     └── unreachable ───────  snapshot ┘   (entered when the log doesn't reach back far enough)
//
// - probe: the match point is unknown. One append at a time; a heartbeat reply permits the next.
// - replicate: `next` advances optimistically, with at most a window of appends in flight.
// - snapshot: a snapshot is being sent in chunks (`snapshot_sender`); no appends are sent until it
//   is acknowledged.
//
// `match` describes the peer's disk and never decreases. A peer that restarts or is readmitted gets
// a new `progress` object, because it may have dropped its log (`storage::floor`). Replies to
// heartbeat rounds before that object's `first_valid_round` are ignored.
//
// Thread safety: not thread-safe.
#pragma once

#include "messages/raft.hpp"
#include "runtime/base/stall_timer.hpp"
#include "runtime/raft/snapshot_transfer.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace quorate::raft {

enum class progress_state : std::uint8_t { probe = 1, replicate = 2, snapshot = 3 };

/// The appends that a peer hasn't acknowledged, oldest first. Bounded in number and bytes.
class inflight_window {
public:
  struct bounds {
    std::size_t messages_max = 1;
    std::size_t bytes_max = SIZE_MAX;
  };

  explicit inflight_window(bounds capacity);

  /// Records an append whose last entry is `last`.
  void add(log_index last, std::size_t bytes);
  /// Frees the appends acknowledged through `match`.
  void free_acknowledged(log_index match);
  void clear() noexcept {
    sent_appends_.clear();
    bytes_ = 0;
  }
  bool full() const noexcept {
    return sent_appends_.size() >= capacity_.messages_max || bytes_ >= capacity_.bytes_max;
  }
  std::size_t size() const noexcept {
    return sent_appends_.size();
  }
  std::size_t bytes() const noexcept {
    return bytes_;
  }

private:
  struct sent_append {
    log_index last_index{};
    std::size_t bytes = 0;
  };

  bounds capacity_;
  std::deque<sent_append> sent_appends_;
  std::size_t bytes_ = 0; ///< Total size of `sent_appends_`.
};

class progress {
public:
  struct initial_state {
    log_index next{};                    ///< The first index to probe.
    log_index leader_last_index{};       ///< The leader's last index, which ends the first catch-up
                                         ///< round.
    std::uint64_t now_tick = 0;          ///< The current time, in ticks.
    std::uint64_t first_valid_round = 0; ///< The oldest heartbeat round whose replies are accepted.
    inflight_window::bounds inflight;
  };

  progress(replica peer, const initial_state& from);

  // -- accessors ----------------------------------------------------------------------------------

  const replica& peer() const noexcept {
    return peer_;
  }
  progress_state state() const noexcept {
    return state_;
  }
  log_index match() const noexcept {
    return match_;
  }
  log_index next() const noexcept {
    return next_;
  }
  log_index sent_commit() const noexcept {
    return sent_commit_;
  }
  std::uint64_t first_valid_round() const noexcept {
    return first_valid_round_;
  }
  std::uint64_t acked_round() const noexcept {
    return acked_round_;
  }
  /// Returns the newest heartbeat round that the peer acknowledged under the leader's
  /// configuration. Only such acknowledgements count towards the read lease.
  std::uint64_t lease_acked_round() const noexcept {
    return lease_acked_round_;
  }
  bool has_replied() const noexcept {
    return has_replied_;
  }
  std::uint64_t ticks_since_contact(std::uint64_t now) const noexcept {
    return now - last_contact_tick_;
  }
  log_index pending_snapshot() const noexcept {
    return snapshot_transfer_ ? snapshot_transfer_->last_included().index : log_index{};
  }
  std::uint64_t acked_snapshot_bytes() const noexcept {
    return snapshot_transfer_ ? snapshot_transfer_->acked_bytes() : 0;
  }
  const inflight_window& inflight() const noexcept {
    return inflight_appends_;
  }
  bool heartbeat_acked() const noexcept {
    return heartbeat_acked_;
  }

  // -- sending ------------------------------------------------------------------------------------

  /// Returns whether an append with entries may be sent now.
  bool may_send_entries() const noexcept;
  /// Records a sent append that ends at `last`. `bytes` is zero for an empty append.
  void on_append_sent(log_index last, log_index commit, std::size_t bytes);
  void on_commit_sent(log_index commit) noexcept;
  /// Enters the `snapshot` state.
  void begin_snapshot(snapshot_sender image);
  /// Returns the snapshot transfer in progress. Requires the `snapshot` state.
  snapshot_sender& snapshot_transfer() noexcept {
    return *snapshot_transfer_;
  }
  /// Returns the snapshot that is being sent, or null.
  const snapshot* transferred_snapshot() const noexcept {
    return snapshot_transfer_ ? &snapshot_transfer_->source() : nullptr;
  }
  /// Sets whether entries for this peer are being read from disk. Returns the previous value.
  bool exchange_awaits_log_page(bool awaits) noexcept {
    return std::exchange(awaits_log_page_, awaits);
  }

  // -- replies ------------------------------------------------------------------------------------

  /// Records that the peer has replied to a message of heartbeat round `round`.
  void record_reply(std::uint64_t now, std::uint64_t round) noexcept;
  /// Records that the peer acknowledged `round` under the current configuration, and so honors the
  /// leader's read lease.
  void record_lease_ack(std::uint64_t round) noexcept {
    lease_acked_round_ = std::max(lease_acked_round_, round);
  }
  /// Records that the peer's durable log matches the leader's up to `match`. `first` is the oldest
  /// index in the leader's log.
  void on_append_accepted(log_index match, log_index first);
  /// Handles the peer's rejection of the append that followed index `previous`. `agreement` is the
  /// highest index at which the logs can still match. Returns false if the rejection is stale.
  bool on_append_rejected(log_index previous, log_index agreement);
  /// Records a heartbeat reply, which allows the leader to send the next probe or an empty append
  /// that detects lost messages.
  void on_heartbeat_reply() noexcept;
  /// Falls back to probing, because the messages in flight are probably lost.
  void mark_unreachable() noexcept;

  // -- catching up (thesis, 4.2.1) ----------------------------------------------------------------

  /// Completes a catch-up round once the peer has all entries that existed when the round began.
  void update_catch_up_round(log_index last, std::uint64_t now) noexcept;
  /// Updates the stall timer on each tick; `last` is the leader's last index.
  void update_stall_timer(log_index last, std::uint64_t now) noexcept {
    stall_timer_.record_position(match_.value, last.value, now);
  }
  /// Returns whether the peer lags and has stored no entry for an election timeout, even if it
  /// still replies.
  bool is_stalled(std::uint64_t now, std::uint64_t election_ticks) const noexcept {
    return stall_timer_.time_without_progress(now) >= election_ticks;
  }
  bool caught_up(log_index last, std::uint64_t now, std::uint64_t election_ticks,
                 std::uint64_t lag_max) const noexcept;

  std::string describe() const;

private:
  void become_probe() noexcept;

  replica peer_;
  progress_state state_ = progress_state::probe;
  log_index match_{};
  log_index next_{};
  log_index sent_commit_{};
  std::uint64_t first_valid_round_ = 0;
  std::uint64_t acked_round_ = 0;
  std::uint64_t lease_acked_round_ = 0;
  std::uint64_t last_contact_tick_ = 0;
  bool has_replied_ = false;
  bool probe_sent_ = false;
  bool heartbeat_acked_ = false;
  bool awaits_log_page_ = false;
  inflight_window inflight_appends_;
  /// Set if and only if the state is `snapshot`.
  std::optional<snapshot_sender> snapshot_transfer_;
  log_index catch_up_target_index_{};
  std::uint64_t catch_up_start_tick_ = 0;
  base::stall_timer stall_timer_;
  std::uint64_t last_catch_up_round_ticks_ = UINT64_MAX;
};

} // namespace quorate::raft
