// The writes that a node has given to its disk, and how far the disk has come with them.
#pragma once

#include "messages/storage.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/stall_timer.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace quorate::driver {

/// All writes of one life of a node are numbered in one sequence, those of its core and those of
/// the driver.
///
/// Thread safety: none. Complexity: O(1).
class disk_writes {
public:
  /// The number of a write of the driver's own.
  storage::write_sequence next() noexcept {
    return newest_ = storage::write_sequence{newest_.value + 1};
  }
  /// The core has numbered the next write itself.
  void add(storage::write_sequence sequence) {
    QUORATE_CHECK(sequence > newest_, "sequence", sequence.value);
    newest_ = sequence;
  }
  void on_persisted(const storage::persisted& done) noexcept {
    durable_ = std::max(durable_, done.sequence);
    is_writing_snapshot_ = done.busy;
  }

  storage::write_sequence newest() const noexcept {
    return newest_;
  }
  bool is_durable(storage::write_sequence sequence) const noexcept {
    return durable_ >= sequence;
  }
  bool all_durable() const noexcept {
    return durable_ >= newest_;
  }
  /// By the disk's newest word, it is writing a snapshot.
  bool is_writing_snapshot() const noexcept {
    return is_writing_snapshot_;
  }

  /// The disk hangs if it is `awaited`, and has made no step for `patience_ms`. This is looked at
  /// with each tick and with each word of the disk. Returns whether `hangs` has changed.
  bool update_stall_state(bool awaited, std::uint64_t now_ms, std::uint64_t timeout_ms) noexcept {
    progress_.update(durable_.value, awaited ? newest_.value : durable_.value, now_ms);
    const bool stalled = progress_.elapsed(now_ms) >= timeout_ms;
    return std::exchange(is_stalled_, stalled) != stalled;
  }
  bool is_stalled() const noexcept {
    return is_stalled_;
  }

private:
  storage::write_sequence newest_{};
  storage::write_sequence durable_{};
  bool is_writing_snapshot_ = false;
  base::stall_timer progress_;
  bool is_stalled_ = false;
};

} // namespace quorate::driver
