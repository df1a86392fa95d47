// Builds the storage of a new cluster's first node from a backup.
//
// The new cluster has the old cluster's keys, leases and policy, but isn't its successor: both
// clusters may run at the same time (docs/internals/adr/0024).
//
// Thread safety: pure functions. Complexity: O(state).
#pragma once

#include "quorate/result.hpp"
#include "quorate/storage.hpp"
#include "runtime/backup/file_format.hpp"
#include "runtime/machine/snapshot_loader.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace quorate::backup {

/// Describes the first node of the restored cluster. The random ids must be generated afresh for
/// each restore.
struct first_node_options {
  std::string name;
  std::string address;
  std::string cluster_name;     ///< If empty, the restored cluster keeps the old cluster's name.
  storage_id storage;           ///< Random, or the id of an unprovisioned node's storage.
  std::uint64_t boot_count = 1; ///< The storage's boot count, including this boot.
  fingerprint cluster;          ///< From `new_cluster_fingerprint()`.
  std::uint64_t boot_nonce = 0; ///< Random; unique to this boot.
  std::uint64_t now_ms = 0;     ///< Milliseconds since 1970.
  /// If true, no client has seen a write newer than the backup, so revisions continue without a gap
  /// and the history is retained.
  bool no_writes_since_backup = false;
  /// The number of initial nodes. The policy's `target_members` is raised to at least this number.
  std::uint32_t initial_node_count = 0;
  std::vector<kv::put> initial_writes; ///< The writes of a `pause_plan`.
  bool is_copy = false;                ///< The cluster is a copy for tests.
};

/// Returns how far the restored cluster's log index jumps ahead of the backup's log index. The
/// revision jumps by the same amount, unless `no_writes_since_backup` is set. The jump exceeds the
/// number of writes that the old cluster, or another cluster restored from the same file, can have
/// made since the backup.
std::uint64_t restore_revision_jump(const file_header& header, std::uint64_t now_ms) noexcept;
/// Returns the store's revision after the jump. The initial writes follow it.
revision revision_after_restore(const file_header& header, const first_node_options& node) noexcept;

/// Derives the restored cluster's fingerprint from the backup and a fresh random number.
fingerprint new_cluster_fingerprint(const file_header& header, std::uint64_t random_bits,
                                    bool as_copy = false);

/// Fails with `feature_level_too_low` if this build is older than the source cluster.
result<void> check_feature_level(const file_header& header);

/// Returns the state of a backup whose snapshot `loader` has read. Fails with `malformed` if the
/// snapshot doesn't match the source replica's state.
result<machine::machine> finish_loading(const file_header& header,
                                        machine::snapshot_loader& loader);

/// Turns `state` into the first state of the new cluster, and returns the storage's initial content
/// as one atomic batch. `write_snapshot` must store `state`, and set the snapshot's image or file.
/// Errors: `invalid_argument` for an invalid name; those of `write_snapshot`.
result<storage::write_batch> make_restore_batch(
  const file_header& header, machine::machine& state, const first_node_options& node,
  const std::function<result<void>(raft::snapshot&)>& write_snapshot);

/// Describes an earlier restore of the same backup to a disk.
struct earlier_restoration {
  std::string cluster_name;
  /// True if the restored cluster has been written to since the restore.
  bool has_writes_since_restore = false;
  bool as_copy = false;
};

/// Returns nullopt unless the disk's node or its cluster was restored from this backup. `nodes`
/// is the nodes config in the disk's snapshot.
std::optional<earlier_restoration> find_earlier_restoration(const file_header& header,
                                                            const storage::recovered& disk,
                                                            const membership::nodes_config& nodes);

} // namespace quorate::backup
