// The rules for recovering a storage after a crash, independent of the storage engine.
//
// A crash can tear the last write. That write was never acknowledged, so recovery truncates it. Any
// other corruption affects acknowledged data, and truncating it would let the node vote and
// acknowledge without committed entries (Alagappan et al., "Protocol-Aware Recovery for
// Consensus-Based Storage", FAST 2018). Such a node stops participating, and counts as dead until
// it is replaced.
//
// The *durable mark* distinguishes the two cases. It records the last position acknowledged as
// durable, is written lazily, and may lag.
//
// Thread safety: pure functions. Complexity: O(entries).
#pragma once

#include "quorate/storage_rules.hpp"
#include "messages/paged_disk.hpp"
#include "messages/storage.hpp"

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

namespace quorate::storage {

/// One log record as read from disk.
struct raw_entry {
  raft::entry content;
  bool intact = true; ///< If false, the checksum failed and `content` is invalid.
};

/// The disk's content before validation.
struct raw_disk_state {
  bool has_data = false;          ///< True if the storage isn't empty.
  std::optional<marker> identity; ///< Empty if absent or unreadable.
  floor log_floor;
  bool is_log_floor_intact = true;
  std::optional<hard_state> raft_hard_state; ///< The newest intact hard state.
  bool has_hard_state = false;               ///< True if a hard state exists, even a corrupt one.
  std::shared_ptr<const raft::snapshot> snapshot; ///< The newest intact snapshot.
  log_prefix prefix;         ///< The entries that `page_out_log` has removed from `log`.
  std::deque<raw_entry> log; ///< A deque, so that growth doesn't move the many entries.
  log_index last_durable_index{};
  /// The sequence numbers of the last readable write and of the last write known to be
  /// acknowledged. Zero if the engine doesn't number its writes.
  std::uint64_t last_readable_write_number = 0;
  std::uint64_t last_acked_write_number = 0;
  bool is_metadata_current = true; ///< False if some records are stale.
};

/// Moves the oldest committed entries before `before` from `disk.log` to `disk.prefix`, until about
/// `paging.log_tail_bytes` remain. Call it while reading the log, after the hard state and the
/// snapshot. Returns false at an inconsistent entry, which stays in the log for `recover`.
bool page_out_log(raw_disk_state& disk, log_index before, const paging_options& paging);

/// Returns the rules for the writes to a storage whose log starts with `prefix`.
write_rules write_rules_for(const recovered& disk, const log_prefix& prefix);

/// Validates the disk, and returns the node's initial state. If `recovered::damage` is set, the
/// result contains only the identity:
///
/// - `storage_amnesiac`: the marker, the term and vote, or the snapshot before the log is missing,
///   so the node has forgotten its promises.
/// - `storage_corrupt`: a durable entry or write is unreadable or missing, or the log is
///   inconsistent.
recovered recover(raw_disk_state disk);

/// Returns true if the storage holds only its initial snapshot, with no vote or entry since.
bool has_only_initial_snapshot(const hard_state& state,
                               const std::shared_ptr<const raft::snapshot>& image,
                               const std::vector<raft::entry>& log);

} // namespace quorate::storage
