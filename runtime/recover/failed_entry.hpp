// Finds and describes the entry at which a trial replay failed. The trial runs in another process,
// and leaves only its progress and the cause of its failure.
//
// Thread safety: functions without shared state. Complexity: `summarize_trial` loads the snapshot
// and validates the log, but applies no command.
#pragma once

#include "quorate/internal/recover.hpp"
#include "quorate/storage.hpp"
#include "runtime/recover/stored_log.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::recover {

/// The state of a replay after its last successful step. Trivially copyable, for shared memory.
struct replay_progress {
  bool is_snapshot_loaded = false;
  log_index applied{};
  std::uint64_t keys = 0;
  revision store{};
  std::uint64_t log_time_ms = 0;
  std::uint64_t data_memory_bytes = 0;
};

replay_progress progress_of(const machine::machine& state);

struct replay_trial {
  replay_progress progress;
  std::optional<failure_cause> cause; ///< Empty if the replay returned, even with an error.
  std::string detail;
  std::uint64_t process_memory_bytes = UINT64_MAX; ///< The memory that the trial could use.
};

failed_entry describe_failed_entry(const raft::entry& entry, failure_cause cause,
                                   std::string detail);

/// Returns why the replay of `log` must not be repeated in this process, or no error if the trial
/// returned.
error trial_error(const stored_log& log, const replay_trial& trial);

/// Summarizes `log` as of the last entry that the trial applied.
survivor summarize_trial(std::string directory, const stored_log& log, const replay_trial& trial);

} // namespace quorate::recover
