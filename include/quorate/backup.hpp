// Backup and restore: saves the store of a running cluster to one file, and starts a new cluster
// from it (docs/backup.md, docs/internals/adr/0024). Also reads and writes etcd snapshots.
//
//   auto kept = quorate::backup::save(cluster.client(), "monday.backup");
//   // Later, on any machine. Then start that node as usual.
//   auto made = quorate::backup::restore("monday.backup", "data/n1", {"n1", "10.0.0.1:7400"});
//   // Once its jobs and deliveries may run:
//   auto running = quorate::backup::resume(restored.client());
//
// Thread safety: free functions without shared state. They block on the network or a disk, and fail
// with `invalid_argument` in a client's callback.
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>
#include <quorate/types.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::backup {

/// The format of a backup file.
enum class file_format : std::uint8_t {
  quorate,
  etcd, ///< The format of `etcdctl snapshot save`, which records neither time nor cluster.
};

/// The metadata of a backup, which is a consistent snapshot of the store.
struct contents {
  std::uint64_t made_ms = 0; ///< When the backup was saved, in Unix milliseconds.
  std::string cluster_name{};
  fingerprint cluster{};
  /// The feature level that a build needs to restore the backup.
  std::uint16_t feature_level = 0;
  revision store{};
  revision readable{}; ///< The oldest readable revision.
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0; ///< The size of keys and values.
  std::uint64_t history_events = 0;
  std::uint64_t leases = 0;
  std::uint64_t data_bytes = 0; ///< The approximate size of the file.
  file_format format = file_format::quorate;
};

/// Options of `save`.
struct save_options {
  /// The address of the replica to read from; empty: any replica.
  std::string node{};
  /// Called periodically with the progress in bytes. Optional.
  std::function<void(std::uint64_t done, std::uint64_t all)> progress{};
  /// The timeout of the whole backup. Zero: none, but each response must arrive within the client's
  /// request timeout.
  std::chrono::milliseconds at_most{0};
  /// Optional callback for warnings. A warning does not mean that the file is incomplete.
  std::function<void(const std::string&)> warning{};
  /// The output format. etcd's format orders keys differently, so writing it needs 64 bytes of
  /// local memory per key, and a temporary file of the store's size in `TMPDIR`. With that
  /// format, `progress` reports the file's size before the first byte is written.
  file_format format = file_format::quorate;
  /// Includes the history, and thus deleted and replaced values. Only a restore with
  /// `nothing_followed` uses it.
  bool with_history = false;
};

/// Receives the next bytes of a backup. An error aborts the backup.
using sink = std::function<result<void>(std::string_view bytes)>;

/// Streams a consistent backup from one replica to `output`. The backup contains every write that
/// was acknowledged before the call. Writers continue meanwhile. Uses a few MiB of local memory.
/// The replica keeps a snapshot until the transfer completes: in its data directory, or in memory
/// if it has none or the disk is full.
///
/// Errors: those of the client; `overloaded` while another backup reads from that node;
/// `permission_denied` without an operator certificate; those of the sink.
QUORATE_EXPORT result<contents> save(const client& store, const sink& output,
                                     const save_options& options = {});
/// Saves a backup to `file`, which only its owner can read. The file gets its name once it is
/// complete and durable. It replaces only an empty file, or an earlier backup of the same cluster.
/// Concurrent saves to one name are safe. A symbolic link is followed; pipes and devices are
/// written as a stream. Additional errors: `storage_unreadable`; `storage_not_empty` for any other
/// file.
QUORATE_EXPORT result<contents> save(const client& store, const std::string& file,
                                     const save_options& options = {});

/// Reads a backup's header. Errors: `storage_unreadable`; `malformed`, with the offset;
/// `storage_format_newer`.
QUORATE_EXPORT result<contents> describe(const std::string& file);
/// Reads the whole backup, one MiB at a time, and verifies its checksums. Errors: as `describe`.
///
/// For an etcd snapshot, both `describe` and `verify` read the whole file, with the memory use and
/// errors of `restore`.
QUORATE_EXPORT result<contents> verify(const std::string& file);

/// Options of `restore`, which describe the first node of the new cluster.
struct restore_options {
  std::string name{};    ///< The name under which the node will be started.
  std::string address{}; ///< The node's address. If it is wrong, the node corrects it at startup.
  std::string cluster_name{}; ///< The new cluster's name. If empty, the old cluster's name is used.
  /// Asserts that nothing was written to the old cluster after the backup. Revisions then continue
  /// without a jump, the backup's history is kept, and watches resume without a gap. If the
  /// assertion is false, watches miss changes.
  bool nothing_followed = false;

  // -- for a snapshot of etcd

  /// The node's memory limit (`node_options`); a snapshot with more data is refused.
  std::uint64_t memory_limit_bytes = 0;
  /// Accepts a file without a trailing checksum, such as `member/snap/db` of a stopped etcd member.
  bool without_checksum = false;
  /// Called periodically with the progress through the file, also of a quorate backup. An etcd
  /// snapshot is read twice. Optional.
  std::function<void(std::uint64_t done, std::uint64_t all)> progress{};
  /// Optional callback for warnings: ways in which the new cluster differs from the old cluster,
  /// and requirements for its nodes.
  std::function<void(const std::string&)> warning{};

  /// The number of nodes in the new cluster's `node_options::initial_nodes`. If the backup's target
  /// member count is lower, it is raised to this number, as in a bootstrap.
  std::uint32_t initial_node_count = 0;

  /// Marks the new cluster as a copy for tests, which can't take over the original's database.
  bool as_copy = false;
};

/// The result of `restore`.
struct outcome {
  bool changed = false; ///< False if the directory already contained this backup.
  contents what{};
  fingerprint cluster{}; ///< The new cluster's fingerprint.
  revision store{};      ///< The new cluster's first revision; zero if `changed` is false.
  std::string cluster_name{};
  /// True if the directory already contained this backup and its node has been started since, so it
  /// may hold newer data than the backup.
  bool has_begun = false;
  /// True with `as_copy`, and for the backup of a copy, which keeps its marker.
  bool is_copy = false;
  /// The queues and the sets of durable entities that wait for `resume`; empty unless `changed`.
  std::vector<std::string> paused_queues{};
  std::vector<std::string> paused_sets{};
};

/// Writes the data directory of the only member of a new cluster, with the keys, leases and policy
/// of the backup. After a crash the directory is either restored or without data; repeat the call
/// in that case. Uses as much memory as the node will.
///
/// The queues, with their schedules, and the sets of durable entities are paused until `resume`.
///
/// The file may be an etcd 3 snapshot, whose keys, revisions, leases, users and roles are imported.
/// A snapshot must be a regular file, and is verified completely before anything is written.
///
/// When called as root, a new directory gets the owner of its parent.
///
/// Errors: those of `verify`; `storage_not_empty` if the directory holds another node, or the same
/// backup under another name or with another `as_copy`; `storage_locked`; `storage_unreadable`;
/// `storage_failed`; `feature_level_too_low`; `invalid_argument` for invalid names, or in a build
/// without disk storage; `memory_full`, `value_too_large` and similar if an etcd snapshot exceeds
/// the store's limits.
QUORATE_EXPORT result<outcome> restore(const std::string& file, const std::string& directory,
                                       const restore_options& options);

/// The names of what `resume` has resumed.
struct resumed {
  std::vector<std::string> queues{};
  std::vector<std::string> sets{};
  /// The queues whose schedules were resumed, but whose jobs stay paused, as in the original.
  std::vector<std::string> paused_queues{};
};

/// Resumes all that `restore` has paused. What was paused in the original stays paused. Idempotent;
/// repeat it after a failure. Errors: those of the client.
QUORATE_EXPORT result<resumed> resume(client store);

/// Returns whether the cluster is marked as a copy (`restore_options::as_copy`). Errors: those of
/// the client.
QUORATE_EXPORT result<bool> is_copy(client store);

} // namespace quorate::backup
