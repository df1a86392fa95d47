#include "runtime/recover/failed_entry.hpp"

#include "runtime/kv/commands.hpp"
#include "runtime/machine/memory.hpp"
#include "runtime/recover/survivor.hpp"

#include <utility>
#include <variant>

namespace quorate::recover {

namespace {

const char* change_kind_name(const kv::change& change) {
  if (std::holds_alternative<kv::txn>(change))
    return "transaction";
  if (std::holds_alternative<kv::lease_grant>(change))
    return "lease grant";
  if (std::holds_alternative<kv::lease_revocation>(change))
    return "lease revocation";
  return std::holds_alternative<kv::compaction>(change) ? "compaction" : "store setting";
}

const char* command_kind_name(const shared_bytes& payload) {
  const auto command = kv::read_command(payload);
  if (!command)
    return "unreadable command";
  const auto& content = command->content;
  if (const auto* write = std::get_if<kv::session_write>(&content))
    return std::holds_alternative<kv::put>(write->content) ? "put" : "delete";
  if (const auto* change = std::get_if<kv::session_change>(&content))
    return change_kind_name(change->content);
  if (std::holds_alternative<kv::open_session>(content))
    return "new session";
  if (std::holds_alternative<kv::session_procedure>(content))
    return "procedure call";
  if (std::holds_alternative<kv::dispatch>(content))
    return "job dispatch";
  return kv::is_auth_change(payload) ? "auth change" : "housekeeping";
}

std::uint64_t needed_memory_bytes(const replay_trial& trial) {
  return trial.progress.data_memory_bytes + machine::process_allowance_bytes;
}

bool has_run_out_of_memory(const replay_trial& trial) {
  return trial.cause == failure_cause::out_of_memory || trial.cause == failure_cause::killed;
}

/// Returns whether memory ran out in a process that was too small for the data before the entry.
bool is_process_too_small(const replay_trial& trial) {
  return has_run_out_of_memory(trial) && trial.progress.is_snapshot_loaded
         && trial.process_memory_bytes < needed_memory_bytes(trial);
}

/// Returns nullopt if the trial returned, or if no entry is to blame.
std::optional<failed_entry> find_failed_entry(const stored_log& log, const replay_trial& trial) {
  if (!trial.cause || !trial.progress.is_snapshot_loaded || is_process_too_small(trial))
    return std::nullopt;
  std::optional<failed_entry> out;
  const auto applied = trial.progress.applied;
  const auto read = log.for_each_entry(
    applied, log_index{applied.value + 1}, [&](const raft::entry& entry) {
      out = describe_failed_entry(entry, *trial.cause, trial.detail);
      return result<void>{};
    });
  return read ? out : std::nullopt;
}

} // namespace

replay_progress progress_of(const machine::machine& state) {
  return {true,
          state.applied().index,
          state.store().size(),
          state.store().current_revision(),
          state.log_time_ms(),
          state.store().allocated_bytes()};
}

failed_entry describe_failed_entry(const raft::entry& entry, failure_cause cause,
                                   std::string detail) {
  const char* kind = entry.kind == raft::entry_kind::membership ? "membership change" : "no-op";
  if (entry.kind == raft::entry_kind::command)
    kind = command_kind_name(entry.payload);
  return {entry.index, entry.entry_term, kind, entry.payload.size(), cause, std::move(detail)};
}

error trial_error(const stored_log& log, const replay_trial& trial) {
  if (!trial.cause)
    return {};
  if (is_process_too_small(trial))
    return make_error(errc::memory_full,
                      "the data needs a process with at least "
                        + std::to_string(needed_memory_bytes(trial) >> 20)
                        + " MiB of memory, and this process may use "
                        + std::to_string(trial.process_memory_bytes >> 20)
                        + " MiB. Try again with the node's memory limit plus 256 MiB.");
  if (const auto entry = find_failed_entry(log, trial))
    return make_error(errc::malformed, "entry " + std::to_string(entry->index.value)
                                         + " fails on replay: " + trial.detail
                                         + ". To drop it and all later entries, use --to-index "
                                         + std::to_string(trial.progress.applied.value) + '.');
  const std::string step = trial.progress.is_snapshot_loaded ? "finishing the replay"
                                                             : "loading the snapshot";
  return make_error(has_run_out_of_memory(trial) ? errc::memory_full : errc::malformed,
                    step + " fails: " + trial.detail
                      + ". Try again with more memory, or use another directory or a backup.");
}

survivor summarize_trial(std::string directory, const stored_log& log, const replay_trial& trial) {
  const auto entry = find_failed_entry(log, trial);
  if (trial.cause && !entry) {
    auto out = describe_log(std::move(directory), log).summary;
    out.unusable = trial_error(log, trial);
    return out;
  }
  replay_scope scope;
  scope.skips_commands = true;
  if (entry)
    scope.to_index = trial.progress.applied;
  auto out = examine_disk(std::move(directory), log, scope).summary;
  if (entry)
    out.failure = entry;
  if (!out.version) // The log is unusable, so the summary describes no state.
    return out;
  out.keys = trial.progress.keys;
  out.store = trial.progress.store;
  out.log_time_ms = trial.progress.log_time_ms;
  out.store_index = scope.to_index;
  return out;
}

} // namespace quorate::recover
