// Tracks the writes that a node has submitted to its storage, and which of them are durable.
#pragma once

#include "messages/storage.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/stall_timer.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace quorate::driver {

/// Writes of the Raft core and of the driver share one series of sequence numbers, which starts
/// over when the node restarts.
///
/// Thread safety: not thread-safe. Complexity: O(1).
class disk_writes {
public:
  /// Allocates the sequence number for a write by the driver.
  storage::write_sequence allocate_sequence() noexcept {
    return last_submitted_ = storage::write_sequence{last_submitted_.value + 1};
  }
  /// Records a write whose sequence number the Raft core has allocated.
  void record_submitted(storage::write_sequence sequence) {
    QUORATE_CHECK(sequence > last_submitted_, "sequence", sequence.value);
    last_submitted_ = sequence;
  }
  void on_persisted(const storage::persisted& done) noexcept {
    last_durable_ = std::max(last_durable_, done.sequence);
    is_writing_snapshot_ = done.busy;
  }

  storage::write_sequence last_submitted() const noexcept {
    return last_submitted_;
  }
  storage::write_sequence last_durable() const noexcept {
    return last_durable_;
  }
  bool is_durable(storage::write_sequence sequence) const noexcept {
    return last_durable_ >= sequence;
  }
  bool all_durable() const noexcept {
    return last_durable_ >= last_submitted_;
  }
  /// Returns whether the storage last reported that it is writing a snapshot.
  bool is_writing_snapshot() const noexcept {
    return is_writing_snapshot_;
  }

  /// Marks the disk as stalled if a write is `awaited` and there was no progress for `timeout_ms`.
  /// Called on every tick and storage confirmation. Returns whether `is_stalled` changed.
  bool update_stall_state(bool awaited, std::uint64_t now_ms, std::uint64_t timeout_ms) noexcept {
    stall_timer_.record_position(last_durable_.value,
                                 awaited ? last_submitted_.value : last_durable_.value, now_ms);
    const bool stalled = stall_timer_.time_without_progress(now_ms) >= timeout_ms;
    return std::exchange(is_stalled_, stalled) != stalled;
  }
  bool is_stalled() const noexcept {
    return is_stalled_;
  }

private:
  storage::write_sequence last_submitted_{};
  storage::write_sequence last_durable_{};
  bool is_writing_snapshot_ = false;
  base::stall_timer stall_timer_;
  bool is_stalled_ = false;
};

} // namespace quorate::driver
