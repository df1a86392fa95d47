// Tracks which state is durable, and holds back messages until the state they depend on is durable.
//
// All changes since the last `take_write` form the *open* write, which has the next sequence
// number. A vote is sent only after {term, vote} is durable, an acknowledgement only after its
// entries are, and any message only after its term is.
//
// `durable_index` refers to the current log: an index that was overwritten in memory isn't durable,
// even if the old entry's write completes later. Writes are identified by sequence number instead
// of log index to prevent this ABA problem (etcd #1690).
//
// Thread safety: none; owned by the core.
#pragma once

#include "messages/raft.hpp"
#include "messages/storage.hpp"
#include "runtime/raft/log.hpp"

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

namespace quorate::raft {

class persistence {
public:
  /// Starts from a log that is on disk up to index `durable`. `last` is the sequence number of the
  /// last completed write.
  persistence(storage::write_sequence last, log_index durable, std::size_t writes_in_flight_max);

  // -- changes ------------------------------------------------------------------------------------

  void mark_hard_state_changed() noexcept;
  /// Schedules a write of the commit index. No message waits for this write.
  void mark_commit_changed() noexcept {
    hard_state_changed_ = true;
  }
  void on_entries_appended() noexcept {
    log_changed_ = true;
  }
  /// Records a log truncation, and discards queued acknowledgements of the truncated entries.
  void on_log_truncated(log_index from);
  void on_snapshot_taken(std::shared_ptr<const snapshot> image);
  /// Schedules a received snapshot to replace the log on disk. The in-memory log must not change
  /// until the snapshot is durable.
  void on_snapshot_received(std::shared_ptr<const snapshot> image);
  void on_log_compacted(log_index to) noexcept;

  /// Returns the next write, unless nothing has changed or too many writes are in flight.
  std::optional<storage::write_batch> take_write(const log& entries,
                                                 const storage::hard_state& state);

  // -- progress of the disk -----------------------------------------------------------------------

  struct persisted_snapshots {
    std::shared_ptr<const snapshot> received_snapshot; ///< A received snapshot that became durable.
    std::shared_ptr<const snapshot> local_snapshot;    ///< A locally taken snapshot that became
                                                       ///< durable.
  };

  persisted_snapshots persisted(storage::write_sequence sequence);

  /// Returns the index up to which the current log is durable.
  log_index durable_index() const noexcept {
    return durable_index_;
  }
  bool is_hard_state_durable() const noexcept {
    return durable_sequence_ >= hard_state_sequence_;
  }
  bool is_durable(storage::write_sequence sequence) const noexcept {
    return durable_sequence_ >= sequence;
  }

  /// Returns the sequence number of the write that makes all changes so far durable.
  storage::write_sequence sequence_for_all_changes() const noexcept;
  /// Returns the sequence number of the write that makes the current term and vote durable.
  storage::write_sequence sequence_for_hard_state() const noexcept {
    return hard_state_sequence_;
  }
  /// Returns the sequence number of a write that makes the term, the vote and the log up to `index`
  /// durable.
  storage::write_sequence sequence_for_log_index(log_index index) const noexcept;

  // -- messages -----------------------------------------------------------------------------------

  /// Sends `message` once the write numbered `after` is durable. Returns false and drops the
  /// message if too many messages are already waiting.
  bool send_when_durable(storage::write_sequence after, envelope message);
  bool has_messages() const noexcept {
    return !outbox_.empty();
  }
  std::vector<envelope> take_messages();

  /// Returns whether `take_write` would return a write.
  bool can_start_write() const noexcept {
    return has_unsubmitted_changes() && writes_in_flight_.size() < writes_in_flight_max_;
  }
  /// Returns whether the next write contains nothing but new entries.
  bool next_write_has_only_entries() const noexcept {
    return !hard_state_changed_ && !truncate_from_ && !snapshot_ && !compact_to_;
  }
  /// Returns the last log index that has been submitted to storage.
  log_index last_submitted_index() const noexcept {
    return last_submitted_index_;
  }
  bool has_unsubmitted_changes() const noexcept {
    return hard_state_changed_ || log_changed_ || truncate_from_ || snapshot_ || compact_to_;
  }
  storage::write_sequence last_durable_write() const noexcept {
    return durable_sequence_;
  }
  storage::write_sequence last_submitted_write() const noexcept {
    return submitted_sequence_;
  }

private:
  /// A write in flight.
  struct pending_write {
    storage::write_sequence sequence{};
    log_index last_index{}; ///< The last index on disk after this write.
    log_index truncate_from{};
    std::shared_ptr<const snapshot> image;
    bool snapshot_is_from_leader = false;
  };

  struct message_awaiting_write {
    storage::write_sequence awaited_write{};
    envelope message;
  };

  storage::write_sequence next_write_sequence() const noexcept {
    return storage::write_sequence{submitted_sequence_.value + 1};
  }
  void recompute_durable_index(log_index last_written);
  void release_durable_messages();

  std::size_t writes_in_flight_max_;

  // The changes that go into the next write.
  bool hard_state_changed_ = false;
  bool log_changed_ = false;
  log_index truncate_from_{};
  log_index last_submitted_index_{}; ///< The last log index that has been submitted to storage.
  std::shared_ptr<const snapshot> snapshot_;
  bool snapshot_received_ = false;
  log_index compact_to_{};

  storage::write_sequence submitted_sequence_{};
  storage::write_sequence durable_sequence_{};
  storage::write_sequence hard_state_sequence_{};
  log_index durable_index_{};
  /// The last index of a received snapshot that isn't durable yet, or zero.
  log_index installing_snapshot_index_{};
  std::deque<pending_write> writes_in_flight_;
  std::deque<message_awaiting_write> messages_awaiting_write_;
  std::vector<envelope> outbox_;
};

} // namespace quorate::raft
