// The state that a node has only while it has a log: the Raft core, the state machine, and the
// requests that wait for them.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/base/work_budget.hpp"
#include "runtime/driver/auth_replay.hpp"
#include "runtime/driver/effects.hpp"
#include "runtime/driver/options.hpp"
#include "runtime/driver/pending_requests.hpp"
#include "runtime/driver/snapshot_download.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/raft/core.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

namespace quorate::driver {

/// A leadership transfer in progress, and the operator's request that waits for it.
struct pending_leader_transfer {
  request_token token{};
  node_id target{};
};

/// Maps the Raft core's recent ticks to clock times. The core reports the start of the read lease
/// as a tick number, but the lease's expiry must be computed in milliseconds.
class tick_times {
public:
  /// Records the time of a tick. Ticks must be consecutive.
  void add(std::uint64_t tick, std::uint64_t at_ms) noexcept {
    newest_tick_ = tick;
    tick_times_ms_[tick % tick_times_ms_.size()] = at_ms;
  }
  /// Returns the time of a tick, or none if the tick is too old.
  std::optional<std::uint64_t> time_of_tick_ms(std::uint64_t tick) const noexcept {
    if (tick > newest_tick_ || newest_tick_ - tick >= tick_times_ms_.size())
      return std::nullopt;
    return tick_times_ms_[tick % tick_times_ms_.size()];
  }

private:
  /// Number of ticks remembered. With any sensible settings, a read lease that started before these
  /// ticks has expired.
  static constexpr std::size_t capacity = 256;

  std::uint64_t newest_tick_ = 0;
  std::array<std::uint64_t, capacity> tick_times_ms_{};
};

/// Finds the index at which the last N bytes of the applied log start. It sums the entry sizes and
/// samples an index at regular intervals.
///
/// Complexity: O(1) amortized. Memory: 16 bytes for each `step_bytes` of log
/// since the last `last_index_before_tail`.
class log_tail {
public:
  /// `step_bytes` is the sampling interval, and so the precision of `last_index_before_tail`.
  explicit log_tail(std::uint64_t step_bytes) : sample_interval_bytes_(step_bytes) {
    // nop
  }

  /// Records the size of the next applied entry.
  void add(log_index applied, std::size_t bytes) {
    total_bytes_ += bytes;
    if (samples_.empty()
        || total_bytes_ - samples_.back().cumulative_bytes >= sample_interval_bytes_)
      samples_.push_back({applied, total_bytes_});
  }

  /// Returns the index of the last entry that precedes the newest `kept_bytes` bytes of the log, or
  /// zero if there is none. The result never decreases, even if `kept_bytes` grows.
  log_index last_index_before_tail(std::uint64_t kept_bytes) {
    for (; !samples_.empty() && total_bytes_ - samples_.front().cumulative_bytes >= kept_bytes;
         samples_.pop_front())
      last_index_before_tail_ = samples_.front().index;
    return last_index_before_tail_;
  }

private:
  struct sample {
    log_index index{};
    std::uint64_t cumulative_bytes = 0; ///< Total size of the entries up to `index`.
  };

  std::uint64_t sample_interval_bytes_;
  std::uint64_t total_bytes_ = 0; ///< Total size of all added entries.
  std::deque<sample> samples_;
  log_index last_index_before_tail_{};
};

/// Thread safety: none; owned by the driver, whose options outlive it.
struct replica {
  replica(const options& config, raft::boot_state from, machine::machine initial, base::random rng,
          std::uint64_t now_ms);

  void tick(std::uint64_t now_ms);
  /// Returns when the leader's read lease expires. Returns zero if there is no lease, or if
  /// committed entries are unapplied.
  std::uint64_t read_lease_expiry_ms() const;
  /// Starts a read-index round, and adds the read to `reads`. Fails if the core refuses the read.
  result<void> start_read(pending_read&& read);

  // -- committed entries that wait for the budget of a later step ---------------------------------

  bool has_apply_backlog() const noexcept {
    return unapplied_bytes != 0 || state.has_partly_applied_entry();
  }
  /// While this is true, a leader refuses writes and a follower refuses entries.
  bool is_apply_backlog_full() const noexcept {
    return unapplied_bytes > settings.consensus.uncommitted_bytes_max;
  }
  /// Returns false while an entry is partly applied, and while a restarted node replays its log.
  bool is_readable() const noexcept {
    return !state.has_partly_applied_entry()
           && (unapplied_bytes == 0 || state.applied().index >= replay_end_index);
  }
  void queue_unapplied(raft::entry entry);
  raft::entry take_unapplied();

  // -- snapshots ----------------------------------------------------------------------------------

  /// Starts a snapshot if the log has grown enough, if the snapshot would free scarce disk space,
  /// or if a follower or a download needs one.
  void begin_snapshot_if_due(std::uint64_t now_ms, disk_room space);
  bool would_snapshot_free_space() const noexcept;
  /// Returns how many bytes of applied log to keep for lagging followers.
  std::uint64_t retained_log_bytes() const noexcept;
  /// Returns how many snapshot bytes to encode now: zero if there is no snapshot in progress, or it
  /// is on schedule.
  std::size_t snapshot_bytes_to_encode(std::uint64_t now_ms) const noexcept;
  /// Encodes the next step of the snapshot. Returns the snapshot's size if it is now complete,
  /// otherwise zero.
  std::size_t continue_snapshot(std::uint64_t now_ms, disk_room space);
  /// Returns the index up to which the log must be dropped with this snapshot, or zero.
  log_index limit_log_before_snapshot(log_index snapshot, disk_room space);
  /// Replaces the state machine with the snapshot. Fails if the snapshot can't be decoded, and then
  /// leaves an empty store.
  result<void> install_snapshot(const raft::snapshot& image);

  /// Must be declared before `core`, because it reads the log entries that are then moved into
  /// `core`.
  auth_replay startup_auth_replay;
  raft::core core;
  machine::machine state;
  base::work_budget apply_budget; ///< What remains for applying entries in this step.
  std::deque<raft::entry> unapplied_entries;
  std::uint64_t unapplied_bytes = 0;             ///< Total size of `unapplied_entries`.
  std::map<node_id, std::string> peer_addresses; ///< Peer addresses learned from their messages.

  // -- pending requests ---------------------------------------------------------------------------

  pending_reads reads;
  std::optional<pending_leader_transfer> leader_transfer;
  snapshot_download backup_download;
  /// The commit index at startup; cleared once the node has applied it.
  std::optional<log_index> startup_commit_index;
  log_index replay_end_index; ///< The commit index at startup.

  // -- log size and snapshot progress -------------------------------------------------------------

  const options& settings;
  tick_times recent_tick_times;
  log_tail applied_log_tail;                  ///< Sizes of the applied entries.
  log_index snapshot_index;                   ///< Index of the last snapshot taken or installed.
  bool snapshot_wanted = false;               ///< The core needs a snapshot for a lagging follower.
  std::uint64_t last_snapshot_bytes = 0;      ///< Size of the last snapshot.
  std::uint64_t log_bytes_since_snapshot = 0; ///< Entry bytes applied since the last snapshot.
  std::uint64_t log_bytes_before_snapshot = 0; ///< Estimate of the older entry bytes on disk.
  bool snapshot_is_urgent = false;             ///< The snapshot in progress is to free disk space.
  std::uint64_t snapshot_started_ms = 0;       ///< Start time of the snapshot in progress.
};

} // namespace quorate::driver
