// Storage without a disk: for nodes that may forget everything, and for tests that want a disk to
// crash and fail at will.
#pragma once

#include "quorate/storage.hpp"
#include "quorate/storage_image.hpp"
#include "runtime/base/random.hpp"
#include "runtime/storage/recovery.hpp"

#include <deque>
#include <set>

namespace quorate::storage {

/// Keeps the durable image and the writes that aren't synced. The object stands for the disk and
/// outlives the node: each of `reopen`, `crash` and `forget_unsynced` ends one life of the node,
/// and the next begins with `load`.
///
/// Thread safety: none. Errors: only those asked for by `fail_next_sync` and `spoil`. Complexity:
/// each write is applied when synced, which checks it; `load` is O(entries).
class memory_store final : public store {
public:
  result<recovered> load() override;
  result<void> write(write_batch batch) override;
  result<write_sequence> sync() override;
  void abandon() override {
    drop_unsynced();
  }
  /// Enough, unless a test says something else.
  std::optional<disk_room> room() override {
    return free_space_;
  }

  // -- how a life ends ----------------------------------------------------------------------------

  /// The process ended and the machine went on: all accepted writes survive.
  void reopen();

  /// The power failed: a prefix of the unsynced writes survives, none and all of them included,
  /// because disks keep some of what they never promised.
  void crash(base::random& rng);

  /// The power failed, and not one unsynced write survives.
  void drop_unsynced();

  /// Another disk stands there from now on: an empty one, or an old copy. Between two lives.
  void replace_disk(image other);

  // -- what tests ask -----------------------------------------------------------------------------

  /// The next `sync` fails, and everything after it, until this life ends.
  void fail_next_sync() noexcept {
    fail_next_sync_ = true;
  }

  void set_room(disk_room now) noexcept {
    free_space_ = now;
  }

  /// A durable entry becomes unreadable: a latent fault of the disk. Returns whether it is there.
  bool corrupt_entry(log_index at);
  /// The end of the log that was acknowledged last: what is behind it was never promised.
  log_index durable_mark() const noexcept {
    return durable_mark_;
  }
  /// Term and vote become unreadable.
  void corrupt_hard_state() noexcept {
    is_state_corrupt_ = true;
  }

  /// What would be there if the power failed now, in the worst case.
  const image& durable() const noexcept {
    return durable_;
  }

  /// How many accepted writes aren't synced.
  std::size_t unsynced() const noexcept {
    return unsynced_.size();
  }

private:
  void end_incarnation(std::size_t survivors);
  raw_disk_state read() const;
  void make_durable(std::size_t count);

  image durable_;
  log_index durable_mark_{};            ///< The end of the log that was acknowledged last.
  std::set<log_index> corrupt_entries_; ///< Unreadable entries.
  bool is_state_corrupt_ = false;
  bool has_torn_write_ = false; ///< The write that was under way left something unreadable.
  std::deque<write_batch> unsynced_;
  write_sequence last_sequence_{}; ///< The highest that was accepted in this life.
  bool loaded_ = false;
  bool fail_next_sync_ = false;
  bool failed_ = false;
  std::optional<disk_room> free_space_;
};

} // namespace quorate::storage
