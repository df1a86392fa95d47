// From the image in a backup to the disk of a new cluster's first node.
//
// The new cluster has the keys, leases and policy of the old one, and is none of its successors:
// both may live (docs/adr/0024).
//
// Thread safety: pure functions. Complexity: O(state).
#pragma once

#include "quorate/result.hpp"
#include "quorate/storage.hpp"
#include "runtime/backup/file_format.hpp"
#include "runtime/machine/machine.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::backup {

/// The first node and its cluster. Random identities are drawn for this restoration alone.
struct first_node {
  std::string name;
  std::string address;
  std::string cluster_name; ///< Empty: the old cluster's name is kept.
  storage_id storage;       ///< Drawn, or that of a node which had no cluster yet.
  std::uint64_t boots = 1;  ///< How many boots the storage has seen, this one included.
  fingerprint cluster;      ///< A `new_cluster`.
  std::uint64_t nonce = 0;  ///< Drawn, for this boot.
  std::uint64_t now_ms = 0; ///< Milliseconds since 1970.
  /// Nobody has seen what was written after the backup: revisions go on with the next one, and
  /// history stays.
  bool no_later_writes = false;
  std::uint32_t initial_node_count = 0; ///< A lower target is raised to this.
};

/// How far the new log's indexes are above those of the backup, and revisions, too, unless nothing
/// followed: more than could have been written since then, in the old cluster or in another one
/// that was restored from the same file.
std::uint64_t revision_jump(const file_header& header, std::uint64_t now_ms) noexcept;
/// The store's revision when the new cluster begins.
revision first_revision(const file_header& header, const first_node& node) noexcept;

/// The identity of a cluster that begins with that backup. `drawn` for this.
fingerprint new_cluster_fingerprint(const file_header& header, std::uint64_t random_bits);

/// Returns everything as one batch, the first of a storage: it is durable as a whole or not at all.
/// Errors: `malformed` if the image isn't what the replica had; `feature_level_too_low` if this
/// build is older than the cluster was; `invalid_argument` for a name that can't be one.
result<storage::write_batch> make_restore_batch(const file_header& header, std::string image,
                                                const first_node& node);
/// Likewise from a state that was read already.
result<storage::write_batch> make_restore_batch(const file_header& header, machine::machine state,
                                                const first_node& node);

/// What became of a backup that was restored to a disk before.
struct earlier_restoration {
  std::string cluster_name;
  bool has_writes = false; ///< The new cluster has written something since then.
};

/// None: neither that disk's node nor the cluster that it belongs to began with this backup.
std::optional<earlier_restoration> find_earlier_restoration(const file_header& header,
                                                            const storage::recovered& disk);

} // namespace quorate::backup
