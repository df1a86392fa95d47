// A core's parameters, and the state recovered from storage.
#pragma once

#include "messages/paged_disk.hpp"
#include "messages/raft.hpp"
#include "messages/storage.hpp"
#include "runtime/base/limits.hpp"

#include <cstddef>
#include <cstdint>

namespace quorate::raft {

/// A disk with pending writes is stuck after this many election timeouts without progress. One is
/// too few, because shared disks and disks doing garbage collection sometimes stall that long.
inline constexpr std::uint64_t disk_stuck_election_timeouts = 2;

struct settings {
  /// The minimum election timeout. A follower campaigns after this many ticks plus a random jitter
  /// without leader contact; a leader steps down after this many ticks without quorum contact. At
  /// least 3, so that one lost heartbeat doesn't cause an election.
  std::uint32_t election_ticks = 10;
  /// The exclusive upper bound of the random jitter added to the election timeout. A larger value
  /// means fewer split votes, but later elections. Zero means `election_ticks`.
  std::uint32_t election_jitter_ticks = 0;
  /// The leader's heartbeat interval.
  std::uint32_t heartbeat_ticks = 1;
  /// The duration of a tick, used to convert the read lease to ticks.
  std::uint64_t tick_ms = 20;
  std::size_t inflight_messages_max = limits::inflight_messages_max;
  std::size_t inflight_bytes_max = limits::inflight_bytes_max;
  /// Maximum number of unacknowledged writes. Further changes are batched into the next write.
  std::size_t writes_in_flight_max = limits::writes_in_flight_max;
  /// While an append is in flight, the next waits until this many entries have accumulated. 1
  /// disables batching.
  std::uint64_t append_batch_entries_min = 32;
  std::size_t append_entries_max = limits::append_entries_max;
  std::size_t append_bytes_max = limits::append_bytes_max;
  std::size_t snapshot_chunk_bytes = limits::snapshot_chunk_bytes;
  std::size_t snapshot_chunks_in_flight_max = limits::snapshot_chunks_in_flight_max;
  std::size_t uncommitted_bytes_max = limits::uncommitted_bytes_max;
  /// Number of entries retained before a snapshot, for slightly lagging followers.
  std::uint64_t retained_entries = 1'000;
  /// The longest time that a snapshot and the log after it stay in memory after it was taken for or
  /// sent to a follower, so that a transfer can resume after a reconnect.
  std::uint64_t snapshot_retention_ticks = 600;
  /// A learner counts as caught up if it lags by at most this many entries, or if a catch-up round
  /// took less than `election_ticks`.
  std::uint64_t catch_up_lag_max = 64;
  /// The most memory to reserve for a snapshot before its data arrives. A peer announces the size.
  std::uint64_t snapshot_reserve_bytes_max = std::uint64_t{256} << 20;
  /// A larger snapshot is refused.
  std::uint64_t snapshot_bytes_max = limits::snapshot_bytes_max;
  /// True if the storage keeps snapshots in files, and can read log entries while the node runs.
  /// Otherwise the core holds each snapshot, and all entries that it can send, in memory.
  bool has_paged_disk = false;
  /// The most bytes of a snapshot that may wait for a paged disk.
  std::uint64_t unstored_snapshot_bytes_max = std::uint64_t{4} << 20;
};

/// A core's identity and recovered state. A new learner has empty storage.
struct boot_state {
  fingerprint cluster;
  replica self;
  boot_number boot;
  storage::hard_state state;
  storage::floor config_floor;
  std::shared_ptr<const snapshot> latest_snapshot; ///< Null if there is no snapshot.
  std::vector<entry> entries; ///< The stored log, which may start before the snapshot's last index.
  /// The sequence number of the last storage write before the core started, such as the write of
  /// the node's identity.
  storage::write_sequence last_write_sequence{};
  /// If nonzero, the first campaign starts within this many ticks instead of after a full election
  /// timeout. Used when no leader is expected to exist.
  std::uint64_t campaign_within_ticks = 0;
  /// The last read request id that an earlier core used since this node started. Ids continue from
  /// here, so that a late reply to that core can't match a new request.
  std::uint64_t last_read_request_id = 0;
  storage::log_prefix prefix{}; ///< The entries before `entries`, which are only on a paged disk.
};

} // namespace quorate::raft
