// The steps of `quorate recover` and `quorate etcd` beyond quorate/recover.hpp, with its errors.
#pragma once

#include <quorate/export.hpp>
#include <quorate/recover.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <string>
#include <vector>

namespace quorate::recover {

/// The result of `export_backup`.
struct exported_backup {
  survivor from{};
  dropped_entries dropped{};
  std::vector<std::string> losses{}; ///< What the file lacks, in sentences; never empty.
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

/// Writes the state of a stopped node to a file that `backup::restore` accepts. Changes no file of
/// the directory. Errors: those of `plan_with` for a directory that can't be read or replayed;
/// `feature_level_too_low` below level 3; `storage_unreadable` if the file can't be written.
QUORATE_EXPORT result<exported_backup> export_backup(const std::string& directory,
                                                     const std::string& file,
                                                     const replay_options& options);

/// Reads the snapshot and the log, but doesn't build the store, and changes nothing. A missing or
/// empty directory has no cluster. Errors: why the directory can't be read, or its damage.
QUORATE_EXPORT result<stored_addresses> read_addresses(const std::string& directory);

} // namespace quorate::recover
