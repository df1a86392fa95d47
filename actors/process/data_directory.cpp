#include "actors/process/data_directory.hpp"

#include "actors/process/etcd_data.hpp"
#include "platform/descriptor.hpp"
#ifdef QUORATE_ROCKSDB
#include "actors/process/archive_files.hpp"
#include "platform/rocksdb/store.hpp"
#include "platform/signal_blocker.hpp"
#include "runtime/base/text/percent.hpp"

#include <memory>
#include <mutex>
#endif

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

namespace quorate::api {

namespace {

/// That of every file system in use.
constexpr std::size_t file_name_bytes_max = 255;

/// For its owner alone, and durable. That it can't be made is seen when it is read.
void make_directory(const std::string& path) {
  if (::mkdir(path.c_str(), S_IRWXU) != 0)
    return;
  const platform::descriptor parent{
    ::open((path + "/..").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (parent.is_open())
    static_cast<void>(::fsync(parent.get()));
}

} // namespace

std::optional<std::string> node_in(const std::string& directory) {
  auto out = base::percent_decoded(directory);
  // Any other spelling isn't ours, e.g. lost+found.
  return base::to_path_segment(out) == directory && !out.empty() ? std::optional{out}
                                                                 : std::nullopt;
}

result<std::vector<std::string>> nodes_in(const std::string& data_dir) {
  make_directory(data_dir);
  std::error_code problem;
  std::vector<std::string> out;
  std::filesystem::directory_iterator at{data_dir, problem};
  auto path = data_dir;
  for (; !problem && at != std::filesystem::directory_iterator{}; at.increment(problem)) {
    auto name = node_in(at->path().filename().string());
    if (!name)
      continue; // Whatever it is, e.g. lost+found, it may be closed to this process.
    std::error_code unreadable; // Not being there is none.
    if (std::filesystem::exists(at->path() / "durable_mark", unreadable))
      out.push_back(std::move(*name));
    if (unreadable) {
      path = at->path().string();
      problem = unreadable;
      break;
    }
  }
  if (problem)
    return make_error(errc::storage_unreadable, "data_dir: " + path + " can't be created or read: "
                                                  + problem.message() + '.');
  std::sort(out.begin(), out.end(), [](const std::string& a, const std::string& b) {
    return a.size() != b.size() ? a.size() < b.size() : a < b;
  });
  return out;
}

result<actors::disk> disk_of(const std::string& data_dir, const std::string& name,
                             std::uint64_t reserve_bytes) {
  const auto directory = base::to_path_segment(name);
  if (directory.size() > file_name_bytes_max)
    return make_error(errc::invalid_argument,
                      "the node's name is too long for a directory in data_dir.");
  node_options node;
  node.name = name;
  node.data_dir = data_dir + '/' + directory;
  if (auto usable = check_no_etcd_data(node); !usable)
    return usable.error();
  return disk_at(node.data_dir, reserve_bytes);
}

result<void> check_directory_access(const std::string& directory) {
  const auto unusable = [&directory](const char* cause) {
    const auto reason = std::generic_category().message(errno);
    return make_error(errc::invalid_argument,
                      "data_dir: " + directory + cause + ": " + reason
                        + ". Give a directory that this user can write, or can create.");
  };
  const auto may_write = [](const std::string& path) {
    return ::faccessat(AT_FDCWD, (path + "/.").c_str(), R_OK | W_OK | X_OK, AT_EACCESS) == 0;
  };
  if (may_write(directory))
    return {};
  if (errno != ENOENT)
    return unusable(" can't be written");
  const std::filesystem::path path{directory.substr(0, directory.find_last_not_of('/') + 1)};
  if (may_write(path.has_parent_path() ? path.parent_path().string() : "."))
    return {};
  return unusable(" can't be created");
}

#ifdef QUORATE_ROCKSDB

namespace {

/// The same for all disks of the process, and gone with the last of them.
result<std::shared_ptr<storage::rocksdb_threads>> engine_threads() {
  static std::mutex mutex;
  static std::weak_ptr<storage::rocksdb_threads> shared;
  const std::lock_guard guard{mutex};
  if (auto there = shared.lock())
    return there;
  const platform::signal_blocker held;
  auto made = storage::make_threads();
  if (made)
    shared = *made;
  return made;
}

} // namespace

result<actors::disk> disk_at(const std::string& directory, std::uint64_t reserve_bytes) {
  auto threads = engine_threads();
  if (!threads)
    return threads.error();
  storage::rocksdb_store::options how;
  how.engine.directory = directory;
  how.engine.threads = std::move(*threads);
  how.reserve_bytes = reserve_bytes;
  const auto store = std::make_shared<storage::rocksdb_store>(std::move(how));
  return actors::disk{store, std::make_shared<archive_files>(directory), store};
}

#else

result<actors::disk> disk_at(const std::string&, std::uint64_t) {
  return make_error(errc::invalid_argument, "data_dir: this build of quorate has no disk storage.");
}

#endif

} // namespace quorate::api
