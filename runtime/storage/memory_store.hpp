// In-memory storage, for diskless nodes and for tests that inject crashes and disk faults.
#pragma once

#include "quorate/storage.hpp"
#include "quorate/storage_image.hpp"
#include "runtime/base/random.hpp"
#include "runtime/storage/recovery.hpp"

#include <deque>
#include <set>

namespace quorate::storage {

/// Holds the durable state and the unsynced writes. The object models the disk and outlives the
/// node: `reopen`, `crash` and `drop_unsynced` each end an incarnation, and `load` starts the next.
///
/// Thread safety: not thread-safe. Errors: only injected by `fail_next_sync` and `corrupt_entry`.
/// Complexity: each write is checked and applied when synced; `load` is O(entries).
class memory_store final : public store {
public:
  result<recovered> load() override;
  result<void> write(write_batch batch) override;
  result<write_sequence> sync() override;
  void abandon() override {
    drop_unsynced();
  }
  /// Returns the simulated level of free disk space, or nullopt unless a test has called
  /// `set_free_space_level`.
  std::optional<disk_room> room() override {
    return free_space_;
  }

  // -- simulated restarts -------------------------------------------------------------------------

  /// Simulates a process exit without power loss: all accepted writes survive.
  void reopen();

  /// Simulates a power failure. A random prefix of the unsynced writes survives, since disks may
  /// persist data before a sync.
  void crash(base::random& rng);

  /// Simulates a power failure that loses all unsynced writes.
  void drop_unsynced();

  /// Swaps in an empty disk or an old copy. Call only between incarnations.
  void replace_disk(image other);

  // -- fault injection and inspection -------------------------------------------------------------

  /// Makes the next `sync` and all later operations fail, until the incarnation ends.
  void fail_next_sync() noexcept {
    fail_next_sync_ = true;
  }

  void set_free_space_level(disk_room now) noexcept {
    free_space_ = now;
  }

  /// Makes a durable entry unreadable. Returns false if it is absent or already corrupt.
  bool corrupt_entry(log_index at);
  /// Returns the last log index that was acknowledged as durable.
  log_index last_durable_index() const noexcept {
    return last_durable_index_;
  }
  /// Makes term and vote unreadable.
  void corrupt_hard_state() noexcept {
    is_hard_state_corrupt_ = true;
  }

  /// Returns the state that is guaranteed to survive a power failure.
  const image& durable_state() const noexcept {
    return durable_state_;
  }

  /// Returns the number of accepted but unsynced writes.
  std::size_t unsynced_write_count() const noexcept {
    return unsynced_writes_.size();
  }

private:
  void simulate_process_exit(std::size_t survivors);
  raw_disk_state read_raw_state() const;
  void make_durable(std::size_t count);

  image durable_state_;
  log_index last_durable_index_{};      ///< The last index acknowledged as durable.
  std::set<log_index> corrupt_entries_; ///< Unreadable entries.
  bool is_hard_state_corrupt_ = false;
  bool has_torn_write_ = false; ///< The last crash left a partly written entry.
  std::deque<write_batch> unsynced_writes_;
  write_sequence last_write_sequence_{}; ///< The last write accepted in this incarnation.
  bool loaded_ = false;
  bool fail_next_sync_ = false;
  bool has_sync_failed_ = false;
  std::optional<disk_room> free_space_;
};

} // namespace quorate::storage
