// The shell of runtime/recover: opens directories, draws a fingerprint, makes a copy.
#include "quorate/recover.hpp"

#include "api/process/directory_copy.hpp"
#include "api/process/seed.hpp"
#include "runtime/base/succession.hpp"
#include "runtime/recover/comparison.hpp"
#include "runtime/recover/forced.hpp"

#ifdef QUORATE_ROCKSDB
#include "storage/rocksdb/store.hpp"
#endif

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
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
  examined_disk what;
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

/// Opening would make what isn't there.
result<void> require_data(const std::string& directory) {
  std::error_code problem;
  const bool there = std::filesystem::exists(directory + "/table/CURRENT", problem);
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

result<opened> open(const std::string& directory) {
  if (auto there = require_data(directory); !there)
    return there.error();
  storage::rocksdb_store::options options;
  options.engine.directory = directory;
  options.reserve_bytes = 0; // It is written once; whether that fits is found out before.
  opened out;
  out.store = std::make_unique<storage::rocksdb_store>(std::move(options));
  auto disk = out.store->load();
  if (!disk)
    return disk.error();
  out.what = examine_disk(directory, *disk);
  return result<opened>{std::move(out)};
}

/// Read and released.
survivor look_at(const std::string& directory) {
  auto at = open(directory);
  if (at)
    return std::move(at->what.summary);
  survivor out;
  out.directory = directory;
  out.unusable = at.error();
  return out;
}

result<examined_disk> require_usable(result<opened> from) {
  if (!from)
    return from.error();
  if (from->what.summary.unusable.code != errc::none)
    return from->what.summary.unusable;
  return std::move(from->what);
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

error another_phrase(const std::string& directory) {
  return make_error(errc::invalid_argument,
                    "the confirmation phrase doesn't match the current state of " + directory
                      + ". Run `recover plan` again, and confirm with the phrase that it prints.");
}

/// A copy that was made before a crash is as good as a new one, if it has the same in it.
result<std::string> keep_copy(const std::string& directory, const std::string& phrase) {
  const auto to = directory + backup_suffix;
  const auto same = [&phrase](const std::string& copy) -> result<void> {
    const auto read = require_usable(open(copy));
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
result<outcome> write_forced(const std::string& directory, const std::string& phrase) {
  auto at = open(directory);
  if (!at)
    return at.error();
  const auto& before = at->what;
  if (before.summary.unusable.code != errc::none)
    return before.summary.unusable;
  if (confirmation_phrase(before) != phrase) // Somebody has started the node meanwhile.
    return another_phrase(directory);
  const auto fresh = base::successor_fingerprint(before.identity.cluster, api::draw_seed());
  const auto version = make_recovery_plan(before).version;
  auto batch = make_recovery_batch(std::move(at->what), fresh);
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

} // namespace

result<report> inspect(const std::vector<std::string>& directories) {
  if (directories.empty() || directories.size() > directories_max)
    return make_error(errc::invalid_argument,
                      "name 1 to " + std::to_string(directories_max) + " directories.");
  std::vector<survivor> all;
  all.reserve(directories.size());
  for (const auto& each : directories)
    all.push_back(look_at(plain(each)));
  return compare_survivors(std::move(all));
}

result<plan> plan_for(const std::vector<std::string>& directories) {
  const auto found = inspect(directories);
  if (!found)
    return found.error();
  if (!found->objections.empty())
    return make_error(errc::invalid_argument, found->objections.front());
  if (!found->newest)
    return found->survivors.front().unusable;
  if (auto lost = require_lost_majority(*found); !lost)
    return lost.error();
  const auto newest = require_usable(open(found->survivors[*found->newest].directory));
  if (!newest)
    return newest.error();
  return make_recovery_plan(*newest);
}

result<outcome> apply(const std::string& given, const apply_options& options) {
  const auto directory = plain(given);
  const auto before = require_usable(open(directory));
  if (!before)
    return before.error();
  if (const auto version = find_earlier_recovery(*before, options.confirm))
    return outcome{false, before->identity.cluster, *version, {}};
  if (auto lost = require_lost_majority(compare_survivors({before->summary})); !lost)
    return lost.error();
  if (confirmation_phrase(*before) != options.confirm)
    return another_phrase(directory);
  std::string copy;
  if (options.backup) {
    auto kept = keep_copy(directory, options.confirm);
    if (!kept)
      return kept.error();
    copy = std::move(kept).value();
  }
  auto out = write_forced(directory, options.confirm);
  if (out)
    out->backup = std::move(copy);
  return out;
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

#endif

} // namespace quorate::recover
