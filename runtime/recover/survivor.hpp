// Examines one disk of a cluster that has lost its majority. Treats the whole log as committed,
// because no quorum remains to decide otherwise.
//
// Thread safety: functions without shared state. Complexity: one replay of the log. An invalid
// entry yields an error instead of an abort. A valid command can still exhaust the memory or hit a
// bug, as on a node.
#pragma once

#include "quorate/internal/recover.hpp"
#include "quorate/storage.hpp"
#include "runtime/recover/stored_log.hpp"

#include <functional>
#include <optional>
#include <string>

namespace quorate::recover {

struct examined_disk {
  survivor summary;
  storage::marker identity;
  storage::hard_state raft_hard_state;
  storage::floor log_floor;
  /// The state after replaying the log. Empty if and only if `summary.unusable` is set.
  std::optional<machine::machine> replayed_state;
  dropped_entries dropped;
  /// The lowest node id that no dropped entry has assigned.
  node_id next_id_after_dropped{};
};

/// Which part of a log is replayed.
struct replay_scope {
  /// The last entry to apply. Empty: the end of the log.
  std::optional<log_index> to_index;
  /// If true, commands are only validated, so the resulting store is that of the snapshot.
  bool skips_commands = false;
  /// Optional. Called once the snapshot is loaded, and after each entry.
  std::function<void(const machine::machine& state)> on_progress;
  /// Optional. Called before each step of a defragmentation.
  void (*flush_allocator_cache)() = nullptr;
};

/// Summarizes the identity and the entries of `log`, without loading its snapshot. Unlike in the
/// results of the other functions, `replayed_state` is always empty.
examined_disk describe_log(std::string directory, const stored_log& log);

/// Replays and summarizes `log`, the storage loaded from `directory`, whether or not its node may
/// vote again.
examined_disk replay_disk(std::string directory, const stored_log& log, const replay_scope& scope);

/// Like `replay_disk`, but the result is usable only if the node may become the voter of a
/// recovered cluster.
examined_disk examine_disk(std::string directory, const stored_log& log,
                           const replay_scope& scope = {});

/// Returns the addresses in `log`, without applying its commands.
result<stored_addresses> addresses_on_disk(const stored_log& log);

} // namespace quorate::recover
