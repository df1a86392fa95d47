// Decides when a replica takes a snapshot and how much log it keeps, and encodes each snapshot in
// steps: into a file of a paged disk, or otherwise into memory.
//
// Thread safety: none; owned by the replica, whose members outlive it.
#pragma once

#include "runtime/driver/options.hpp"
#include "runtime/driver/snapshots/disk_io.hpp"
#include "runtime/driver/snapshots/log_tail.hpp"
#include "runtime/driver/snapshots/snapshot_download.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/raft/core.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

namespace quorate::driver {

class snapshot_taker {
public:
  /// `paged_log_bytes` is the size of the entries before the snapshot that are only on disk.
  snapshot_taker(const options& settings, raft::core& core, machine::machine& state, disk_io& io,
                 std::uint64_t paged_log_bytes);

  // -- events -------------------------------------------------------------------------------------

  void on_entry_applied(log_index index, std::size_t bytes);
  /// Called when the Raft core needs a snapshot for a lagging follower.
  void request() noexcept {
    is_requested_ = true;
  }
  /// These functions replace damaged data on disk by a new snapshot.
  void on_file_damaged(std::uint64_t file);
  void on_log_damaged() noexcept;
  /// Called before a received snapshot replaces the state.
  void on_snapshot_installed(const raft::snapshot& received);

  /// Frees old log entries. Without a paged disk, a follower that still needs those entries gets a
  /// new snapshot instead.
  void release_log(disk_room space);

  // -- taking a snapshot --------------------------------------------------------------------------

  /// Starts a snapshot if the log has grown enough, if the snapshot would free scarce disk space,
  /// or if a follower or a download needs one.
  void begin_if_due(std::uint64_t now_ms, disk_room space);
  /// Encodes the next step, and returns the number of encoded bytes.
  std::size_t advance(std::uint64_t now_ms, disk_room space);
  bool has_work(std::uint64_t now_ms) const noexcept {
    return bytes_to_encode(now_ms) != 0;
  }
  /// Discards the snapshot in progress, if there is one. The snapshot is then due again.
  void abort();

  // -- observers ----------------------------------------------------------------------------------

  bool is_running() const noexcept {
    return running_.has_value();
  }
  /// Returns true while writes replace values faster than the snapshot proceeds. The snapshot keeps
  /// those values in memory, so the replica must refuse new entries.
  bool is_behind() const noexcept;
  /// Returns why the last snapshot couldn't be written, or `none`.
  const error& failure() const noexcept {
    return failure_;
  }
  /// Returns how often a snapshot file or the log was found damaged.
  std::uint64_t damage_count() const noexcept {
    return damage_count_;
  }
  void add_files_in_use(std::set<std::uint64_t>& out) const;

  snapshot_download& download() noexcept {
    return download_;
  }

private:
  struct running_snapshot {
    log_index index{};
    std::uint64_t started_ms = 0;
    bool is_urgent = false;               ///< It is taken to free disk space.
    bool is_download_only = false;        ///< The disk is full, so only the download gets it.
    std::uint64_t replaced_log_bytes = 0; ///< `log_bytes_since_snapshot_` at the start.
    log_index previous_index{};
    std::uint64_t live_bytes_at_start = 0;
    std::uint64_t history_bytes_at_start = 0;
    std::uint64_t bytes_max = 0;
    std::uint64_t encoded_bytes = 0;
    std::string buffer; ///< The next piece of `file`, or else the whole snapshot.
    std::optional<file_writer> file;
  };

  bool is_due(std::uint64_t now_ms, bool is_urgent) const noexcept;
  bool would_free_disk_space() const noexcept;
  bool fits_into_memory(std::uint64_t bytes) const noexcept;
  void begin(std::uint64_t now_ms, bool is_urgent);
  std::size_t bytes_to_encode(std::uint64_t now_ms) const noexcept;
  std::uint64_t memory_growth() const noexcept;
  void on_write_failed(const error& cause, std::uint64_t now_ms);
  void finish(disk_room space);
  std::uint64_t retained_log_bytes() const noexcept;
  log_index limit_log_before_snapshot(disk_room space);

  const options& settings_;
  raft::core& core_;
  machine::machine& state_;
  disk_io& io_;
  snapshot_download download_;

  std::optional<running_snapshot> running_;
  bool is_requested_ = false;
  log_tail applied_log_tail_;
  log_index snapshot_index_; ///< Index of the last snapshot that was started or installed.
  std::uint64_t last_snapshot_bytes_ = 0;
  std::uint64_t log_bytes_since_snapshot_ = 0;  ///< Entry bytes applied since `snapshot_index_`.
  std::uint64_t log_bytes_before_snapshot_ = 0; ///< Estimate of the older entry bytes on disk.

  error failure_;
  std::uint32_t failures_in_a_row_ = 0;
  std::uint64_t next_attempt_ms_ = 0;
  std::uint64_t damage_count_ = 0;
};

} // namespace quorate::driver
