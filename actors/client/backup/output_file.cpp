#include "actors/client/backup/output_file.hpp"

#include "platform/write_all.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

namespace quorate::backup {

namespace {

namespace fs = std::filesystem;

constexpr auto partial_file_infix = ".partial-";
constexpr auto random_suffix_template = "XXXXXX"; // The template that mkostemp() requires.
/// Maximum length of a file name on all common file systems.
constexpr std::size_t file_name_bytes_max = 255;
/// The kernel's limit for following symbolic links.
constexpr int symlink_depth_max = 40;
/// Maximum number of attempts to create the partial file. Before the new file is locked, another
/// writer may mistake it for an abandoned file and remove it.
constexpr int create_attempts_max = 10;

std::string errno_text() {
  return std::generic_category().message(errno);
}

/// The result of resolving a path's symbolic links.
struct resolved_destination {
  std::string path;
  int descriptor = -1; ///< The open descriptor that a path like `/dev/stdout` names, or -1.
};

std::string folder_of(const std::string& path) {
  const auto folder = fs::path{path}.parent_path().string();
  return folder.empty() ? "." : folder;
}

/// Returns the descriptor number if `path` is an entry of `/proc/self/fd`, and -1 otherwise.
int descriptor_named_by_path(const std::string& path) {
  std::error_code problem;
  const auto folder = fs::canonical(folder_of(path), problem);
  if (problem || folder != fs::canonical("/proc/self/fd", problem) || problem)
    return -1;
  const auto digits = fs::path{path}.filename().string();
  int out = -1;
  const auto read = std::from_chars(digits.data(), digits.data() + digits.size(), out);
  return read.ec == std::errc{} ? out : -1;
}

resolved_destination resolve_links(std::string path) {
  for (int links = 0; links < symlink_depth_max; ++links) {
    std::error_code problem;
    const auto next = fs::read_symlink(path, problem);
    if (problem)
      break; // The path is not a symbolic link, or doesn't exist.
    if (const auto descriptor = descriptor_named_by_path(path); descriptor >= 0)
      return {std::move(path), descriptor};
    path = next.is_absolute() ? next.string() : (fs::path{folder_of(path)} / next).string();
  }
  return {std::move(path), -1};
}

/// Returns the file name prefix, without the directory, of the target's partial files.
std::string partial_file_prefix(const std::string& target) {
  const std::string mark{partial_file_infix};
  auto name = fs::path{target}.filename().string();
  name.resize(std::min(name.size(), file_name_bytes_max - mark.size()
                                      - std::string{random_suffix_template}.size()));
  return name + mark;
}

/// Removes unlocked partial files; a live writer always holds the lock. Best effort.
void remove_abandoned_partial_files(const std::string& folder, const std::string& prefix) {
  std::error_code problem;
  fs::directory_iterator entry{folder, problem};
  for (; !problem && entry != fs::directory_iterator{}; entry.increment(problem)) {
    const auto name = entry->path().filename().string();
    if (name.rfind(prefix, 0) != 0
        || name.size() != prefix.size() + std::string_view{random_suffix_template}.size())
      continue;
    const platform::descriptor file{
      ::open(entry->path().c_str(), O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)};
    if (file.is_open() && ::flock(file.get(), LOCK_EX | LOCK_NB) == 0)
      ::unlink(entry->path().c_str());
  }
}

} // namespace

output_file::output_file(std::string name) : requested_path_(std::move(name)) {
  // nop
}

output_file::~output_file() {
  if (!partial_path_.empty())
    ::unlink(partial_path_.c_str());
}

error output_file::io_error(const std::string& action) const {
  return make_error(errc::storage_unreadable,
                    requested_path_ + " can't be " + action + ": " + errno_text() + '.');
}

// -- open -----------------------------------------------------------------------------------------

result<void> output_file::open() {
  auto resolved = resolve_links(requested_path_);
  target_path_ = std::move(resolved.path);
  struct stat found {};
  const bool exists = ::stat(target_path_.c_str(), &found) == 0;
  if (requested_path_.empty())
    return make_error(errc::storage_unreadable, "The file name is empty.");
  if (target_path_.back() == '/' || (exists && S_ISDIR(found.st_mode)))
    return make_error(errc::storage_unreadable,
                      "'" + requested_path_ + "' is a directory: name a file in it.");
  if (resolved.descriptor >= 0 || (exists && !S_ISREG(found.st_mode)))
    return open_stream(resolved.descriptor);
  return create_partial_file();
}

/// Duplicates an open descriptor, because reopening its file would reset the write offset.
result<void> output_file::open_stream(int descriptor) {
  file_ = platform::descriptor{descriptor >= 0
                                 ? ::fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
                                 : ::open(target_path_.c_str(), O_WRONLY | O_NOCTTY | O_CLOEXEC)};
  if (!file_.is_open())
    return io_error("opened");
  is_stream_ = true;
  return {};
}

result<void> output_file::create_partial_file() {
  const auto folder = folder_of(target_path_);
  const auto prefix = partial_file_prefix(target_path_);
  remove_abandoned_partial_files(folder, prefix);
  for (int tries = 0; tries < create_attempts_max; ++tries) {
    auto path = (fs::path{folder} / (prefix + random_suffix_template)).string();
    file_ = platform::descriptor{::mkostemp(path.data(), O_CLOEXEC)}; // Mode 0600.
    if (!file_.is_open())
      return io_error("made");
    partial_path_ = std::move(path);
    const bool is_taken = ::flock(file_.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    struct stat own {};
    if (!is_taken && ::fstat(file_.get(), &own) == 0 && own.st_nlink != 0) {
      copy_target_ownership();
      return {};
    }
    ::unlink(partial_path_.c_str());
    partial_path_.clear();
    file_.close();
  }
  return make_error(errc::storage_unreadable,
                    requested_path_ + " can't be created: another process keeps removing it.");
}

/// Copies the owner, group and group read permission of the previous backup, unless that backup is
/// world-accessible.
void output_file::copy_target_ownership() const {
  struct stat last {};
  if (::stat(target_path_.c_str(), &last) != 0 || (last.st_mode & S_IRWXO) != 0)
    return;
  if (::fchown(file_.get(), last.st_uid, last.st_gid) == 0)
    static_cast<void>(::fchmod(file_.get(), S_IRUSR | S_IWUSR | (last.st_mode & S_IRGRP)));
}

// -- write ----------------------------------------------------------------------------------------

result<void> output_file::write(std::string_view bytes) {
  if (!file_.is_open())
    if (auto opened = open(); !opened)
      return opened;
  if (!platform::write_all(file_.get(), bytes))
    return io_error("written");
  return {};
}

result<void> output_file::finish(const std::function<result<void>()>& may_replace) {
  const bool synced = ::fsync(file_.get()) == 0;
  if (is_stream_) // Pipes and terminals don't support fsync.
    return synced || errno == EINVAL || errno == ENOTSUP || errno == EROFS ? result<void>{}
                                                                           : io_error("synced");
  if (!synced)
    return io_error("synced");
  if (auto allowed = may_replace(); !allowed)
    return allowed;
  if (::rename(partial_path_.c_str(), target_path_.c_str()) != 0)
    return io_error("given its name");
  partial_path_.clear();
  sync_directory();
  return {};
}

/// Makes the rename durable. If the directory is writable but not readable, syncs the whole file
/// system instead.
void output_file::sync_directory() {
  const auto folder = folder_of(target_path_);
  const platform::descriptor names{::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  const bool synced = (names.is_open() && ::fsync(names.get()) == 0) || ::syncfs(file_.get()) == 0;
  if (!synced)
    durability_warning_ = requested_path_ + " is complete, but " + folder + " can't be synced: "
                          + errno_text() + ". If the machine fails now, the file may be lost.";
}

} // namespace quorate::backup
