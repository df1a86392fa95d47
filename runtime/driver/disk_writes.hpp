// Tracks the writes that a node has submitted to its storage, and which of them are durable.
#pragma once

#include "messages/storage.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/stall_timer.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace quorate::driver {

/// The Raft core and the driver number their writes from one sequence, which restarts with the
/// node.
///
/// Thread safety: not thread-safe. Complexity: O(1).
class disk_writes {
public:
  /// Allocates the sequence number for a write by the driver.
  storage::write_sequence next() noexcept {
    return newest_ = storage::write_sequence{newest_.value + 1};
  }
  /// Records a write that the Raft core has numbered.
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
  /// Returns whether the storage last reported that it is writing a snapshot.
  bool is_writing_snapshot() const noexcept {
    return is_writing_snapshot_;
  }

  /// Marks the disk as stalled if a write is `awaited` and there was no progress for `timeout_ms`.
  /// Called on every tick and storage confirmation. Returns whether `is_stalled` changed.
  bool update_stall_state(bool awaited, std::uint64_t now_ms, std::uint64_t timeout_ms) noexcept {
    progress_.record_position(durable_.value, awaited ? newest_.value : durable_.value, now_ms);
    const bool stalled = progress_.time_without_progress(now_ms) >= timeout_ms;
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
