// When the disks of a majority are gone for good: what is left, what can be made of it, and how.
// Offline, on data directories of nodes that don't run (docs/backup.md, docs/internals/adr/0016).
//
//   auto plan = quorate::recover::plan_for({"data/n3"});
//   // A person reads it, and decides.
//   auto done = quorate::recover::apply("data/n3", {plan->phrase});
//
// The same functions find a log entry that fails on replay, and recover or export the state before
// that entry.
//
// Thread safety: free functions without shared state; a directory is locked while one of them reads
// it. Errors: `storage_locked` if a process uses a directory; `storage_unreadable`;
// `invalid_argument`, also where quorate was built without storage on disk.
#pragma once

#include <quorate/export.hpp>
#include <quorate/membership.hpp>
#include <quorate/result.hpp>
#include <quorate/types.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate::recover {

/// Directories that are looked at together: more than any cluster has voters.
inline constexpr std::size_t directories_max = 64;

/// A node as a nodes config names it.
struct named_node {
  node_id id{};
  std::string name{};

  friend bool operator==(const named_node& a, const named_node& b) {
    return a.id == b.id && a.name == b.name;
  }
};

/// Why applying an entry failed.
enum class failure_cause : std::uint8_t {
  invalid_entry = 1, ///< The entry can't be decoded, or contradicts the earlier entries.
  exception,
  out_of_memory, ///< An allocation failed.
  aborted,       ///< SIGABRT, as after a broken invariant.
  crashed,       ///< Another fatal signal, or an unexpected exit.
  killed,        ///< SIGKILL, which the kernel sends when memory runs out.
  timeout,       ///< The entry exceeded `replay_options::entry_cpu_limit`.
};

/// A log entry that fails on replay.
struct failed_entry {
  log_index index{};
  term entry_term{};
  std::string kind{};      ///< For example `transaction`, `put` or `membership change`.
  std::uint64_t bytes = 0; ///< The size of the payload.
  failure_cause cause = failure_cause::crashed;
  std::string detail{}; ///< A human-readable description of the cause.
};

/// The end of a log that a recovery or an export leaves out.
struct dropped_entries {
  log_index first{}; ///< Zero if no entry is dropped.
  log_index last{};
  /// How many of the entries the node knew to be committed. The others may be committed, too.
  std::uint64_t committed = 0;
  std::uint64_t membership_changes = 0;
  std::uint64_t auth_changes = 0;
};

/// Options for reading a directory's log.
struct replay_options {
  /// The last entry to keep; zero keeps the whole log. The index must lie between the snapshot's
  /// index and the end of the log.
  log_index to_index{};
  /// Tries the replay in a forked child process first, so that an entry that fails is reported
  /// instead of ending the caller. Don't set this while the process runs a node or a client.
  bool isolate = false;
  /// With `isolate`, the processor time after which an entry counts as failed. Zero: no limit.
  std::chrono::milliseconds entry_cpu_limit{0};
};

/// What one data directory holds. All of its log is read as if it were committed.
struct survivor {
  std::string directory{};
  /// Why no cluster can be made of it: `storage_corrupt`, `storage_amnesiac`, `malformed`,
  /// `unprovisioned`, `storage_lost`, `node_removed`, `feature_level_too_low`, what the directory
  /// can't be opened for, or `invalid_argument` for a node without a log. None: one can.
  error unusable{};

  // -- of the node's marker; empty if there is none
  std::string name{};
  node_id id{};
  storage_id storage{};
  fingerprint cluster{};
  std::uint64_t boots = 0;

  // -- of its log; zero if it is damaged or there is none
  term current_term{};
  log_index first{}; ///< The oldest entry. Zero: there is none behind the snapshot.
  log_index last{};
  term last_term{};
  log_index commit{};   ///< What this node knew to be committed; may lag.
  log_index snapshot{}; ///< Applied up to here; zero: no snapshot.
  log_index floor{};    ///< What it had applied when it dropped its log the last time; zero: never.

  // -- of the state after its last entry; only if it isn't `unusable`
  std::string cluster_name{};
  config_version version{}; ///< Of the nodes config.
  std::string position{};   ///< Of this node, e.g. `member/voter`.
  std::vector<named_node> voters{};
  std::vector<named_node> outgoing{}; ///< The voters before a joint change that wasn't left.
  std::uint64_t keys = 0;
  revision store{};
  std::uint64_t log_time_ms = 0;

  /// Set if `keys` and `store` describe the state at this index instead of at `last`.
  std::optional<log_index> store_index{};
  /// The first entry that fails on replay. The fields above then describe the state before it.
  std::optional<failed_entry> failure{};
};

/// What several directories hold together.
struct report {
  std::vector<survivor> survivors{}; ///< As they were given.
  /// Index of the one with the newest log by Raft's comparison: last term, then last index. None:
  /// no directory is usable, or those that are don't belong together.
  std::optional<std::size_t> newest{};
  /// Which directories don't belong together, in sentences. Empty: all of them do.
  std::vector<std::string> objections{};
};

/// What `apply` would do to one directory, and what may be lost.
struct plan {
  survivor from{};                   ///< Of which the cluster is made.
  std::string phrase{};              ///< What `apply` wants to hear; fits this state only.
  config_version version{};          ///< Of the nodes config that it writes.
  term current_term{};               ///< The term that it writes.
  std::vector<named_node> removed{}; ///< Whose rows go: their disks can't come back.
  std::vector<named_node> parked{};  ///< Whose rows stay `standby`.
  /// Entries behind the commit that this node knew of become committed by force.
  log_index forced_first{}; ///< Zero: there are none.
  log_index forced_last{};
  std::vector<std::string> losses{}; ///< What may be lost, in sentences; never empty.
  std::vector<std::string> steps{};  ///< What will be done, in sentences.
  dropped_entries dropped{};
};

struct apply_options {
  std::string confirm{}; ///< The plan's phrase.
  /// Keep a copy of the directory as it was, beside it: its name and `~before-recover`.
  bool backup = true;
  replay_options replay{}; ///< `to_index` must be that of the plan.
};

/// What has become of a directory.
struct outcome {
  bool changed = false;     ///< False: it was so already.
  fingerprint cluster{};    ///< The new one.
  config_version version{}; ///< Of the nodes config from there on.
  std::string backup{};     ///< Where the copy is; empty: none was made now.
};

/// Reads each directory. One that can't be read is in the report, with the reason. Errors:
/// `invalid_argument` for no directory, or more than `directories_max`.
QUORATE_EXPORT result<report> inspect(const std::vector<std::string>& directories);

/// What `apply` would do to the newest of these directories. Changes nothing. Errors: those of
/// `inspect`; why no cluster can be made of it; `invalid_argument` if the directories don't belong
/// together, or are those of a majority, which needs no recovery.
QUORATE_EXPORT result<plan> plan_for(const std::vector<std::string>& directories);

/// Makes the node the only voter of a cluster with a new fingerprint, the same name and the same
/// data. A crash leaves the directory as it was or as it shall be. With the same phrase again: it
/// is so already. Errors: those of `plan_for`; `invalid_argument` for another phrase, or if the
/// place of the copy is taken; `storage_failed`, after which it is one or the other.
QUORATE_EXPORT result<outcome> apply(const std::string& directory, const apply_options& how);

/// Like `plan_for`, with options. `to_index` needs exactly one directory; if it drops entries, the
/// cluster need not have lost its majority. Additional errors: `invalid_argument` for an index
/// outside the log; `malformed` if an entry fails in the child process.
QUORATE_EXPORT result<plan> plan_with(const std::vector<std::string>& directories,
                                      const replay_options& options);

/// The result of `export_backup`.
struct exported_backup {
  survivor from{};
  dropped_entries dropped{};
  std::vector<std::string> losses{}; ///< Describes the missing data; never empty.
  std::string warning{};             ///< Why the file's name might not survive a power loss.
};

/// The advertised addresses in a node's newest nodes config.
struct stored_addresses {
  bool has_cluster = false;         ///< False if the node never belonged to a cluster.
  std::string local{};              ///< Empty if the node has no log, or isn't in that config.
  std::vector<std::string> peers{}; ///< The addresses of the other members and learners.
};

/// Like `inspect`, but applies no command of the store, so `keys` and `store` are those of the
/// snapshot.
QUORATE_EXPORT result<report> inspect_without_replay(const std::vector<std::string>& directories);

/// Like `inspect`, but applies the store's commands only in a forked child process, and reports an
/// entry that fails there in `survivor::failure`. Don't call this while the process runs a node or
/// a client. `entry_cpu_limit` is that of `replay_options`.
QUORATE_EXPORT result<report> inspect_isolated(const std::vector<std::string>& directories,
                                               std::chrono::milliseconds entry_cpu_limit);

/// Writes the state of a stopped node to a file that `backup::restore` accepts, without its
/// history. Changes no file of the directory. Errors: those of `plan_with` for a directory that
/// can't be read or replayed; `feature_level_too_low` for a store without history;
/// `storage_unreadable` if the file can't be written; `storage_not_empty` as for `backup::save`.
QUORATE_EXPORT result<exported_backup> export_backup(const std::string& directory,
                                                     const std::string& file,
                                                     const replay_options& options);

/// Reads the snapshot and the log, but doesn't build the store, and changes nothing. A missing or
/// empty directory has no cluster. Errors: why the directory can't be read, or its damage.
QUORATE_EXPORT result<stored_addresses> read_addresses(const std::string& directory);

} // namespace quorate::recover
