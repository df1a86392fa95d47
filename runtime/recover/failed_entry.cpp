#include "runtime/recover/failed_entry.hpp"

#include "runtime/kv/commands.hpp"
#include "runtime/recover/survivor.hpp"

#include <algorithm>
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

/// Returns null if the trial returned, or failed outside an entry.
const raft::entry* find_failed_entry(const storage::recovered& disk, const replay_trial& trial) {
  if (!trial.cause || !trial.progress.is_snapshot_loaded)
    return nullptr;
  const auto found = std::find_if(
    disk.entries.begin(), disk.entries.end(),
    [&trial](const raft::entry& x) { return x.index > trial.progress.applied; });
  return found != disk.entries.end() ? &*found : nullptr;
}

} // namespace

replay_progress progress_of(const machine::machine& state) {
  return {true, state.applied().index, state.store().size(), state.store().current_revision(),
          state.log_time_ms()};
}

failed_entry describe_failed_entry(const raft::entry& entry, failure_cause cause,
                                   std::string detail) {
  const char* kind = entry.kind == raft::entry_kind::membership ? "membership change" : "no-op";
  if (entry.kind == raft::entry_kind::command)
    kind = command_kind_name(entry.payload);
  return {entry.index, entry.entry_term, kind, entry.payload.size(), cause, std::move(detail)};
}

error trial_error(const storage::recovered& disk, const replay_trial& trial) {
  if (!trial.cause)
    return {};
  if (const auto* entry = find_failed_entry(disk, trial))
    return make_error(errc::malformed, "entry " + std::to_string(entry->index.value)
                                         + " fails on replay: " + trial.detail
                                         + ". To drop it and all later entries, use --to-index "
                                         + std::to_string(trial.progress.applied.value) + '.');
  const std::string step = trial.progress.is_snapshot_loaded ? "finishing the replay"
                                                             : "loading the snapshot";
  return make_error(errc::malformed,
                    step + " fails: " + trial.detail
                      + ". Try again with more memory, or use another directory or a backup.");
}

survivor summarize_trial(std::string directory, const storage::recovered& disk,
                         const replay_trial& trial) {
  const auto* entry = find_failed_entry(disk, trial);
  if (trial.cause && entry == nullptr) {
    auto out = describe_log(std::move(directory), disk).summary;
    out.unusable = trial_error(disk, trial);
    return out;
  }
  replay_scope scope;
  scope.skips_commands = true;
  if (entry != nullptr)
    scope.to_index = trial.progress.applied;
  auto out = examine_disk(std::move(directory), disk, scope).summary;
  if (entry != nullptr)
    out.failure = describe_failed_entry(*entry, *trial.cause, trial.detail);
  if (!out.version) // The log is unusable, so the summary describes no state.
    return out;
  out.keys = trial.progress.keys;
  out.store = trial.progress.store;
  out.log_time_ms = trial.progress.log_time_ms;
  out.store_index = scope.to_index;
  return out;
}

} // namespace quorate::recover
