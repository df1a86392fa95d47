// The shell of runtime/recover: opens directories, draws a fingerprint, makes a copy, and tries
// replays in a child process.

#include "quorate/internal/recover.hpp"

#include "actors/client/backup/backup_file.hpp"
#include "actors/client/backup/output_file.hpp"
#include "actors/process/directory_copy.hpp"
#include "actors/process/seed.hpp"
#include "platform/isolated_call.hpp"
#include "platform/process_memory.hpp"
#include "runtime/backup/file_format.hpp"
#include "runtime/base/succession.hpp"
#include "runtime/driver/snapshots/blocking_io.hpp"
#include "runtime/recover/comparison.hpp"
#include "runtime/recover/failed_entry.hpp"
#include "runtime/recover/forced.hpp"
#include "runtime/recover/losses.hpp"

#ifdef QUORATE_ROCKSDB
#include "platform/rocksdb/store.hpp"
#endif

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <system_error>
#include <utility>

namespace quorate::recover {

#ifdef QUORATE_ROCKSDB

namespace {

/// With a character that no node's directory has in its name (data_directory.hpp), so that a
/// process with many nodes in one place doesn't start one on the copy.
constexpr auto backup_suffix = "~before-recover";

/// A directory that is locked and read.
struct opened {
  std::unique_ptr<storage::rocksdb_store> store;
  storage::recovered loaded;
  storage::paged_contents omitted;

  stored_log log() const {
    return {loaded, omitted.prefix, *store};
  }
};

/// `dir/` and `dir` are the same directory, and the copy's name is made of it.
std::string plain(std::string directory) {
  while (directory.size() > 1 && directory.back() == '/')
    directory.pop_back();
  return directory;
}

/// Whoever may do less than the owner can't open the data, or would leave half of it behind.
error not_for_this_user(const std::string& directory, const std::error_code& why) {
  auto out = make_error(errc::storage_unreadable,
                        directory + " can't be read and written: " + why.message() + '.');
  struct stat found {};
  if (why == std::errc::permission_denied && ::stat(directory.c_str(), &found) == 0)
    out.message += " Run this command as root, or as the directory's owner, whose user id is "
                   + std::to_string(found.st_uid) + '.';
  return out;
}

bool has_table(const std::string& directory, std::error_code& problem) {
  return std::filesystem::exists(directory + "/table/CURRENT", problem);
}

/// Opening would make what isn't there.
result<void> require_data(const std::string& directory) {
  std::error_code problem;
  const bool there = has_table(directory, problem);
  if (problem)
    return not_for_this_user(directory, problem);
  if (!there)
    return make_error(
      errc::storage_unreadable,
      directory
        + " isn't a node's data directory: name the directory that contains `durable_mark` "
          "and `table`.");
  if (::access(directory.c_str(), R_OK | W_OK | X_OK) != 0)
    return not_for_this_user(directory, {errno, std::generic_category()});
  return {};
}

result<opened> open_disk(const std::string& directory, bool is_read_only = true) {
  if (auto there = require_data(directory); !there)
    return there.error();
  storage::rocksdb_store::options options;
  options.engine.directory = directory;
  options.engine.is_read_only = is_read_only;
  options.reserve_bytes = 0; // It is written once; whether that fits is found out before.
  opened out;
  out.store = std::make_unique<storage::rocksdb_store>(std::move(options));
  auto loaded = out.store->load_paged(driver::tool_paging, out.omitted);
  if (!loaded)
    return loaded.error();
  out.loaded = std::move(*loaded);
  return result<opened>{std::move(out)};
}

replay_scope scope_up_to(log_index to_index) {
  replay_scope out;
  out.flush_allocator_cache = platform::flush_allocator_cache;
  if (to_index)
    out.to_index = to_index;
  return out;
}

std::optional<failure_cause> failure_cause_of(platform::call_outcome::kind ending) {
  using kind = platform::call_outcome::kind;
  switch (ending) {
  case kind::returned:
    return std::nullopt;
  case kind::exception:
    return failure_cause::exception;
  case kind::out_of_memory:
    return failure_cause::out_of_memory;
  case kind::aborted:
    return failure_cause::aborted;
  case kind::killed:
    return failure_cause::killed;
  case kind::timeout:
    return failure_cause::timeout;
  case kind::crashed:
    break;
  }
  return failure_cause::crashed;
}

/// The child reads through the parent's storage engine, whose threads are idle while it is
/// read-only.
result<replay_trial> replay_in_child(const stored_log& disk, const replay_options& options) {
  replay_trial out;
  out.process_memory_bytes = platform::usable_memory_bytes().value_or(UINT64_MAX);
  auto ended = platform::call_isolated(out.progress, [&](replay_progress& shared) {
    auto scope = scope_up_to(options.to_index);
    scope.on_progress = [&](const machine::machine& state) {
      shared = progress_of(state);
      platform::limit_isolated_call(options.entry_cpu_limit);
    };
    const auto replayed = replay_disk({}, disk, scope);
    platform::limit_isolated_call({}); // Freeing the state isn't part of the last entry.
  });
  if (!ended)
    return ended.error();
  out.cause = failure_cause_of(ended->ending);
  out.detail = std::move(ended->detail);
  return out;
}

/// If `options` ask for isolation, fails unless a child process survives the replay.
result<void> check_replay_is_safe(const stored_log& disk, const replay_options& options) {
  if (!options.isolate)
    return {};
  const auto trial = replay_in_child(disk, options);
  if (!trial)
    return trial.error();
  return trial->cause ? result<void>{trial_error(disk, *trial)} : result<void>{};
}

/// Reads and replays a directory with `replay`, which is `examine_disk` or `replay_disk`. The
/// result may be unusable.
result<examined_disk> read_and_replay(const std::string& directory, const replay_options& options,
                                      decltype(&replay_disk) replay) {
  const auto disk = open_disk(directory);
  if (!disk)
    return disk.error();
  if (auto safe = check_replay_is_safe(disk->log(), options); !safe)
    return safe.error();
  return replay(directory, disk->log(), scope_up_to(options.to_index));
}

using disk_summarizer = std::function<result<survivor>(const std::string& directory,
                                                       const stored_log& disk)>;

result<report> inspect_each(const std::vector<std::string>& directories,
                            const disk_summarizer& summarize) {
  if (directories.empty() || directories.size() > directories_max)
    return make_error(errc::invalid_argument,
                      "name 1 to " + std::to_string(directories_max) + " directories.");
  std::vector<survivor> all(directories.size());
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto directory = plain(directories[i]);
    const auto disk = open_disk(directory);
    auto summary = disk ? summarize(directory, disk->log()) : disk.error();
    if (summary) {
      all[i] = std::move(*summary);
    } else {
      all[i].directory = directory;
      all[i].unusable = summary.error();
    }
  }
  return compare_survivors(std::move(all));
}

result<examined_disk> require_usable(result<examined_disk> from) {
  if (from && from->summary.unusable.code != errc::none)
    return from->summary.unusable;
  return from;
}

result<void> require_lost_majority(const report& what) {
  if (!has_surviving_majority(what))
    return {};
  const auto& newest = what.survivors[*what.newest];
  return make_error(
    errc::invalid_argument,
    newest.voters.size() == 1
      ? newest.name + " is already the only voter: start it."
      : "these directories hold a majority of the cluster's voters, so no recovery is "
        "needed: start their nodes.");
}

/// Dropping entries is the way out of a log that no majority can apply, so it needs no lost disks.
result<void> require_reason_for_recovery(const examined_disk& from) {
  return from.dropped.first ? result<void>{}
                            : require_lost_majority(compare_survivors({from.summary}));
}

error another_phrase(const std::string& directory) {
  return make_error(errc::invalid_argument,
                    "the confirmation phrase doesn't match the current state of " + directory
                      + ". Run `recover plan` again, and confirm with the phrase that it prints.");
}

/// A copy that was made before a crash is as good as a new one, if it has the same in it.
result<std::string> keep_copy(const std::string& directory, const std::string& phrase,
                              log_index to_index) {
  const auto to = directory + backup_suffix;
  const auto same = [&phrase, to_index](const std::string& copy) -> result<void> {
    const auto read = require_usable(read_and_replay(copy, {to_index}, examine_disk));
    if (!read)
      return read.error();
    return confirmation_phrase(*read) == phrase
             ? result<void>{}
             : make_error(errc::storage_corrupt, "its content differs.");
  };
  std::error_code problem;
  if (std::filesystem::exists(to, problem)) {
    if (same(to))
      return to;
    return make_error(errc::invalid_argument, to + " already exists, and isn't a current copy of "
                                                + directory
                                                + ". Move it away, or use --no-backup.");
  }
  if (problem)
    return make_error(errc::storage_unreadable, to + " can't be read: " + problem.message() + '.');
  if (auto done = api::copy_directory(directory, to, same); !done)
    return done.error();
  return to;
}

/// The directory is as it was until the last sync is through.
result<outcome> write_forced(const std::string& directory, const std::string& phrase,
                             log_index to_index) {
  auto at = open_disk(directory, false);
  if (!at)
    return at.error();
  auto before = examine_disk(directory, at->log(), scope_up_to(to_index));
  if (before.summary.unusable.code != errc::none)
    return before.summary.unusable;
  if (confirmation_phrase(before) != phrase) // Somebody has started the node meanwhile.
    return another_phrase(directory);
  const auto fresh = base::successor_fingerprint(before.identity.cluster, api::draw_seed());
  const auto version = make_recovery_plan(before).version;
  auto batch = make_recovery_batch(
    std::move(before), fresh, [&at](machine::machine& state, raft::snapshot& out) {
      return driver::write_snapshot_file(state, *at->store, at->omitted.last_file_number, out);
    });
  if (!batch)
    return batch.error();
  if (auto done = at->store->write(std::move(batch).value()); !done)
    return done.error();
  if (auto done = at->store->sync(); !done)
    return done.error();
  if (auto done = at->store->close(); !done) // For want of room, too.
    return done.error();
  return outcome{true, fresh, version, {}};
}

/// Returns the outcome of an earlier `apply` with the same phrase, or nullopt if the recovery is
/// confirmed and still to be done.
result<std::optional<outcome>> check_confirmation(const std::string& directory,
                                                  const apply_options& options) {
  auto examined = read_and_replay(directory, options.replay, examine_disk);
  if (!examined)
    return examined.error();
  const auto refusal = examined->summary.unusable;
  // An earlier recovery has written a snapshot beyond the index, and is recorded in that snapshot.
  if (const auto snapshot = examined->summary.snapshot;
      options.replay.to_index && options.replay.to_index < snapshot) {
    auto at_snapshot = options.replay;
    at_snapshot.to_index = snapshot;
    examined = read_and_replay(directory, at_snapshot, examine_disk);
  }
  if (examined && examined->replayed_state)
    if (const auto version = find_earlier_recovery(*examined, options.confirm))
      return std::optional{outcome{false, examined->identity.cluster, *version, {}}};
  if (refusal.code != errc::none)
    return refusal;
  if (auto needed = require_reason_for_recovery(*examined); !needed)
    return needed.error();
  if (confirmation_phrase(*examined) != options.confirm)
    return another_phrase(directory);
  return std::optional<outcome>{};
}

/// Encodes the state twice, because the header has its size.
result<void> write_state_as_backup(machine::machine& state, const std::string& file,
                                   backup::output_file& output) {
  constexpr std::size_t part_bytes = std::size_t{1} << 20;
  state.discard_history();
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  backup::file_header header;
  header.created_ms = static_cast<std::uint64_t>(
    std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
  auto written = driver::for_each_snapshot_piece(state, [&header](const std::string& piece, bool) {
    header.image_bytes += piece.size();
    return result<void>{};
  });
  header.source_metadata = state.snapshot_metadata();
  backup::part_writer parts;
  const auto write_parts = [&](std::string_view piece, bool) {
    result<void> done;
    for (std::size_t offset = 0; done && offset < piece.size(); offset += part_bytes)
      done = output.write(parts.encode_part(piece.substr(offset, part_bytes)));
    return done;
  };
  if (written)
    written = output.write(parts.encode_header(header));
  if (written)
    written = driver::for_each_snapshot_piece(state, write_parts);
  if (written)
    written = output.write(parts.encode_end_marker());
  if (!written)
    return written;
  return output.finish(
    [&] { return backup::check_replaceable(file, backup::describe_header(header)); });
}

} // namespace

result<report> inspect(const std::vector<std::string>& directories) {
  return inspect_each(directories, [](const std::string& directory, const stored_log& disk) {
    return examine_disk(directory, disk, scope_up_to({})).summary;
  });
}

result<report> inspect_without_replay(const std::vector<std::string>& directories) {
  return inspect_each(directories, [](const std::string& directory, const stored_log& disk) {
    replay_scope scope;
    scope.skips_commands = true;
    return examine_disk(directory, disk, scope).summary;
  });
}

result<report> inspect_isolated(const std::vector<std::string>& directories,
                                std::chrono::milliseconds entry_cpu_limit) {
  const replay_options options{{}, true, entry_cpu_limit};
  return inspect_each(
    directories,
    [&options](const std::string& directory, const stored_log& disk) -> result<survivor> {
      const auto trial = replay_in_child(disk, options);
      if (!trial)
        return trial.error();
      return summarize_trial(directory, disk, *trial);
    });
}

result<plan> plan_for(const std::vector<std::string>& directories) {
  return plan_with(directories, {});
}

result<plan> plan_with(const std::vector<std::string>& directories, const replay_options& options) {
  if (options.to_index && directories.size() != 1)
    return make_error(errc::invalid_argument,
                      "an index refers to the log of one directory. Name only the directory that "
                      "`recover inspect` calls the newest.");
  const auto found = [&]() -> result<report> {
    if (options.to_index)
      return report{{survivor{plain(directories.front())}}, 0, {}};
    return inspect_without_replay(directories);
  }();
  if (!found)
    return found.error();
  if (!found->objections.empty())
    return make_error(errc::invalid_argument, found->objections.front());
  if (!found->newest)
    return found->survivors.front().unusable;
  const auto& directory = found->survivors[*found->newest].directory;
  const auto newest = require_usable(read_and_replay(directory, options, examine_disk));
  if (!newest)
    return newest.error();
  if (auto needed = options.to_index ? require_reason_for_recovery(*newest)
                                     : require_lost_majority(*found);
      !needed)
    return needed.error();
  return make_recovery_plan(*newest);
}

result<outcome> apply(const std::string& given, const apply_options& options) {
  const auto directory = plain(given);
  const auto earlier = check_confirmation(directory, options);
  if (!earlier)
    return earlier.error();
  if (*earlier)
    return **earlier;
  std::string copy;
  if (options.backup) {
    auto kept = keep_copy(directory, options.confirm, options.replay.to_index);
    if (!kept)
      return kept.error();
    copy = std::move(kept).value();
  }
  auto out = write_forced(directory, options.confirm, options.replay.to_index);
  if (out)
    out->backup = std::move(copy);
  return out;
}

result<exported_backup> export_backup(const std::string& directory, const std::string& file,
                                      const replay_options& options) {
  auto from = require_usable(read_and_replay(plain(directory), options, replay_disk));
  if (!from)
    return from.error();
  if (!from->replayed_state->store().has_history())
    return make_error(errc::feature_level_too_low,
                      "the store had no history yet at that point, which a backup needs. "
                      "Use `recover plan` instead.");
  backup::output_file output{file};
  if (auto written = write_state_as_backup(*from->replayed_state, file, output); !written)
    return written.error();
  return exported_backup{from->summary, from->dropped, describe_export_losses(*from),
                         output.durability_warning()};
}

result<stored_addresses> read_addresses(const std::string& directory) {
  if (std::error_code problem; !has_table(directory, problem) && !problem)
    return stored_addresses{};
  const auto disk = open_disk(plain(directory));
  return disk ? addresses_on_disk(disk->log()) : disk.error();
}

#else

namespace {

error without_disks() {
  return make_error(errc::invalid_argument, "this build of quorate has no disk storage.");
}

} // namespace

result<report> inspect(const std::vector<std::string>&) {
  return without_disks();
}

result<plan> plan_for(const std::vector<std::string>&) {
  return without_disks();
}

result<outcome> apply(const std::string&, const apply_options&) {
  return without_disks();
}

result<report> inspect_without_replay(const std::vector<std::string>&) {
  return without_disks();
}

result<report> inspect_isolated(const std::vector<std::string>&, std::chrono::milliseconds) {
  return without_disks();
}

result<plan> plan_with(const std::vector<std::string>&, const replay_options&) {
  return without_disks();
}

result<exported_backup> export_backup(const std::string&, const std::string&,
                                      const replay_options&) {
  return without_disks();
}

result<stored_addresses> read_addresses(const std::string&) {
  return without_disks();
}

#endif

} // namespace quorate::recover
