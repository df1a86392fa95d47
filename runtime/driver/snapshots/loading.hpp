// Builds a node's state in steps: frees the previous store, loads a snapshot, and replays the
// entries that are only on disk.
//
// Thread safety: none; owned by the driver.
#pragma once

#include "quorate/result.hpp"
#include "runtime/base/work_budget.hpp"
#include "runtime/driver/options.hpp"
#include "runtime/driver/snapshots/disk_io.hpp"
#include "runtime/machine/snapshot_loader.hpp"
#include "runtime/raft/core.hpp"

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

namespace quorate::driver {

inline constexpr const char* damaged_storage_advice =
  " Start this node on empty storage, so that it gets the data from another member.";

/// Frees stores in steps, because freeing a million keys at once would delay heartbeats.
class discarded_stores {
public:
  void add(kv::store unused) {
    stores_.push_back(std::move(unused));
  }
  void free_some(base::work_budget& budget) {
    while (!stores_.empty() && stores_.front().free_some(budget))
      stores_.pop_front();
  }
  bool empty() const noexcept {
    return stores_.empty();
  }

private:
  std::deque<kv::store> stores_;
};

/// Loads a snapshot from memory or from its file. Reads one piece ahead.
class state_loader {
public:
  /// `head` may have the first bytes of the snapshot's file.
  state_loader(std::shared_ptr<const raft::snapshot> source, const options& settings, disk_io& io,
               const shared_bytes& head = {});

  /// Returns true once the state is complete. An error is permanent.
  result<bool> advance(base::work_budget& budget);
  /// Returns whether `advance` can make progress now.
  bool has_work() const noexcept;
  /// Allows another attempt after a transient error of the disk.
  void tick() noexcept {
    awaits_retry_ = false;
  }

  machine::machine take_state() {
    return decoder_.take_state(source_->last);
  }
  kv::store take_partial_store() {
    return decoder_.take_partial_store();
  }

  const raft::snapshot& source() const noexcept {
    return *source_;
  }
  std::uint64_t total_bytes() const noexcept {
    return raft::image_bytes_of(*source_);
  }
  /// Returns at least 1, also while the decoded state is being verified.
  std::uint64_t remaining_bytes() const noexcept;

private:
  void add_input(std::string_view bytes);
  void read_ahead();
  error describe_failure(error cause) const;

  std::shared_ptr<const raft::snapshot> source_;
  std::size_t piece_bytes_;
  disk_io& io_;
  machine::snapshot_loader decoder_;
  file_verifier verifier_;
  std::uint64_t input_bytes_ = 0;
  std::optional<file_read> next_piece_;
  bool needs_input_ = false;
  bool awaits_retry_ = false;
};

/// Supplies the Raft core with the unapplied entries that are only on disk.
class log_replay {
public:
  log_replay(const options& settings, disk_io& io) : settings_(settings), io_(io) {}

  /// Reads a further page unless `unapplied_bytes` exceed a page. An error is permanent.
  result<void> advance(raft::core& core, std::uint64_t unapplied_bytes);
  /// Returns whether `advance` would request a page.
  bool has_work(const raft::core& core, std::uint64_t unapplied_bytes) const noexcept;
  void tick() noexcept {
    awaits_retry_ = false;
  }

private:
  const options& settings_;
  disk_io& io_;
  pending_io page_;
  log_index page_start_{};
  bool awaits_retry_ = false;
};

} // namespace quorate::driver
