// The state that a node has only while it has a log: the Raft core, the state machine, and the
// requests that wait for them.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/base/stall_timer.hpp"
#include "runtime/base/work_budget.hpp"
#include "runtime/driver/auth_replay.hpp"
#include "runtime/driver/effects.hpp"
#include "runtime/driver/health/lag_detector.hpp"
#include "runtime/driver/health/slow_disk_detector.hpp"
#include "runtime/driver/options.hpp"
#include "runtime/driver/pending_requests.hpp"
#include "runtime/driver/snapshots/catch_up_io.hpp"
#include "runtime/driver/snapshots/loading.hpp"
#include "runtime/driver/snapshots/snapshot_taker.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/raft/core.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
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

/// Thread safety: none; owned by the driver, whose options outlive it.
struct replica {
  replica(const options& config, raft::boot_state from, machine::machine initial, base::random rng,
          std::uint64_t now_ms, disk_io& disk);

  void tick(std::uint64_t now_ms, disk_room space);
  /// Returns when the leader's read lease expires. Returns zero if there is no lease, or if
  /// committed entries are unapplied.
  std::uint64_t read_lease_expiry_ms() const;
  /// Starts a read-index round, and adds the read to `reads`. Fails if the core refuses the read.
  result<void> start_read(pending_read&& read, const raft::read_witness& witness = {});

  // -- committed entries that wait for the budget of a later step ---------------------------------

  bool has_apply_backlog() const noexcept {
    return unapplied_bytes != 0 || state.has_partly_applied_entry();
  }
  /// While this is true, a leader refuses writes and a follower refuses entries.
  bool is_apply_backlog_full() const noexcept {
    return unapplied_bytes > settings.consensus.uncommitted_bytes_max;
  }
  /// Returns false while an entry is partly applied, and while a node loads or replays its log.
  bool is_readable() const noexcept {
    return !state.has_partly_applied_entry() && !is_loading()
           && (unapplied_bytes == 0 || state.applied().index >= replay_end_index);
  }
  void queue_unapplied(raft::entry entry);
  raft::entry take_unapplied();

  // -- loading and snapshots ----------------------------------------------------------------------

  /// Returns true while the node loads a snapshot, or applies entries that are only on disk. It
  /// then replicates the log, but neither serves requests nor campaigns.
  bool is_loading() const noexcept {
    return loader.has_value() || entries_to_replay() != 0;
  }
  std::uint64_t entries_to_replay() const noexcept;
  /// Tells the Raft core whether it may hand out entries, accept entries, and campaign.
  void update_core(disk_room space);
  /// Selects how the memory limit counts. Call it when the nodes config or the leader's
  /// active configuration has changed.
  void update_memory_model();
  void begin_snapshot_if_due(std::uint64_t now_ms, disk_room space) {
    if (!is_loading())
      snapshots.begin_if_due(now_ms, space);
  }
  /// Starts to replace the state by a received snapshot.
  void begin_install(std::shared_ptr<const raft::snapshot> image, discarded_stores& discarded);
  /// Moves the replica's stores to `discarded`. The replica must then load a snapshot or end.
  void discard_data(discarded_stores& discarded);
  /// Returns the largest snapshot that this node accepts.
  std::uint64_t snapshot_bytes_max() const noexcept;

  // -- the conditions of this replica and of its peers --------------------------------------------

  replica_condition condition() const noexcept;
  /// Returns whether the disk is slow, or the replica lags for any other reason.
  bool is_behind() const noexcept {
    return disk_speed.is_slow() || lag.is_lagging();
  }
  /// Returns what the peer has reported in its last message. Older releases report nothing.
  replica_condition condition_of_peer(node_id peer) const;
  void add_condition_to(raft::envelope& outgoing) const;
  void record_peer_condition(const raft::envelope& incoming);

  const options& settings;
  disk_io& io;
  /// Must be declared before `core`, because it reads the log entries that are then moved into
  /// `core`.
  auth_replay startup_auth_replay;
  std::uint64_t paged_log_bytes_at_start; ///< Likewise.
  raft::core core;
  machine::machine state;
  base::work_budget apply_budget; ///< What remains for applying entries in this step.
  std::deque<raft::entry> unapplied_entries;
  std::uint64_t unapplied_bytes = 0;             ///< Total size of `unapplied_entries`.
  std::map<node_id, std::string> peer_addresses; ///< Peer addresses learned from their messages.
  std::map<node_id, replica_condition> unready_peers;
  bool is_diverged = false; ///< See `hash_comparer`.
  slow_disk_detector disk_speed{settings.tick_ms, settings.consensus.election_ticks};
  lag_detector lag{settings.consensus.election_ticks};
  base::stall_timer load_stall; ///< Counts the ticks in which a load waits for the disk.

  // -- pending requests ---------------------------------------------------------------------------

  pending_reads reads;
  std::optional<pending_leader_transfer> leader_transfer;
  /// The commit index at startup; cleared once the node has applied it.
  std::optional<log_index> startup_commit_index;
  log_index replay_end_index; ///< The commit index at startup.

  tick_times recent_tick_times;

  // -- snapshots and the log on disk --------------------------------------------------------------

  snapshot_taker snapshots;
  catch_up_io catch_up;
  std::optional<state_loader> loader; ///< While it is set, `state` has no keys.
  log_replay replay;
};

} // namespace quorate::driver
