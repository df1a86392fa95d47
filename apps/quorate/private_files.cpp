#include "apps/quorate/private_files.hpp"

#include "platform/bounded_read.hpp"
#include "platform/write_all.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <system_error>
#include <utility>

namespace quorate::app {

namespace {

constexpr mode_t public_mode = 0644;

error system_error(const std::string& path, const char* what) {
  const std::error_code why{errno, std::generic_category()};
  return make_error(errc::invalid_argument, path + ": " + what + ": " + why.message() + '.');
}

error exists(const std::string& path) {
  return make_error(
    errc::invalid_argument,
    path
      + " already exists, and was not changed. Choose another directory with --out, or "
        "overwrite it with --force.");
}

std::string folder_of(const std::string& path) {
  const auto folder = std::filesystem::path{path}.parent_path().string();
  return folder.empty() ? "." : folder;
}

/// Where a link leads, and the links there.
std::string behind_links(std::string path) {
  constexpr int links_max = 40; // As many as the system follows itself.
  for (int links = 0; links < links_max; ++links) {
    std::error_code problem;
    const auto next = std::filesystem::read_symlink(path, problem);
    if (problem)
      break;
    path = (std::filesystem::path{folder_of(path)} / next).string();
  }
  return path;
}

/// Best effort: what the superuser makes gets the owner of `model`, if that is somebody else.
void give_to_owner_of(const std::string& model, int fd) {
  struct stat found {};
  if (::geteuid() == 0 && ::stat(model.c_str(), &found) == 0 && found.st_uid != 0)
    static_cast<void>(::fchown(fd, found.st_uid, found.st_gid));
}

/// A file beside the one that it becomes. Gone with its owner if it hasn't become that one.
class draft_file {
public:
  draft_file() = default;
  draft_file(draft_file&& other) noexcept : path_(std::exchange(other.path_, {})) {
    // nop
  }
  draft_file& operator=(draft_file&&) = delete;
  ~draft_file() {
    if (!path_.empty())
      ::unlink(path_.c_str());
  }

  result<void> write(const new_file& from) {
    path_ = folder_of(from.path) + "/.quorate-XXXXXX";
    const auto fd = ::mkostemp(path_.data(), O_CLOEXEC); // O_EXCL, and for the owner only.
    if (fd < 0) {
      path_.clear();
      return system_error(from.path, "it can't be created");
    }
    if (!from.secret) // Some file systems have one mode for all files.
      static_cast<void>(::fchmod(fd, mode()));
    struct stat last {};
    if (::stat(from.path.c_str(), &last) == 0)
      give_to_owner_of(from.path, fd);
    else if (from.for_owner_of_folder)
      give_to_owner_of(folder_of(from.path), fd);
    const bool done = platform::write_all(fd, from.content) && ::fsync(fd) == 0;
    const auto reason = errno;
    ::close(fd);
    errno = reason;
    return done ? result<void>{} : system_error(from.path, "it can't be written");
  }

  result<void> become(const std::string& path, bool replace) {
    if (!replace
        && ::renameat2(AT_FDCWD, path_.c_str(), AT_FDCWD, path.c_str(), RENAME_NOREPLACE) == 0) {
      path_.clear();
      return {};
    }
    if (!replace) {
      // Not every file system can do that. Then an empty file takes the name, if it is free.
      const auto fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
      if (fd < 0)
        return errno == EEXIST ? exists(path) : system_error(path, "it can't be created");
      ::close(fd);
    }
    if (::rename(path_.c_str(), path.c_str()) == 0) {
      path_.clear();
      return {};
    }
    const auto failure = system_error(path, "it can't be replaced");
    if (!replace)
      ::unlink(path.c_str());
    return failure;
  }

private:
  static mode_t mode() {
    const auto mask = ::umask(0);
    ::umask(mask);
    return public_mode & ~mask;
  }

  std::string path_;
};

/// Best effort: the files themselves are synced, and not every file system has this.
void sync_folder(const std::string& path) {
  const auto fd = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0)
    return;
  ::fsync(fd);
  ::close(fd);
}

} // namespace

result<void> write_files(std::vector<new_file> files, bool replace) {
  struct stat found {};
  for (auto& file : files) {
    if (!replace && ::lstat(file.path.c_str(), &found) == 0)
      return exists(file.path);
    file.path = behind_links(std::move(file.path));
  }
  std::vector<draft_file> drafts;
  for (const auto& file : files) {
    const auto written = drafts.emplace_back().write(file);
    if (!written)
      return written;
  }
  for (std::size_t i = 0; i < files.size(); ++i) {
    const auto done = drafts[i].become(files[i].path, replace);
    if (done)
      continue;
    // One without the others would only be in the way of the next attempt.
    for (std::size_t made = 0; made < i && !replace; ++made)
      ::unlink(files[made].path.c_str());
    return done;
  }
  for (const auto& file : files)
    sync_folder(folder_of(file.path));
  return {};
}

result<std::string> read_small_file(const std::string& path, std::size_t bytes_max) {
  std::error_code failure;
  const auto kind = std::filesystem::status(path, failure);
  if (!std::filesystem::exists(kind))
    return make_error(errc::invalid_argument, path + ": there is no such file.");
  if (!std::filesystem::is_regular_file(kind))
    return make_error(errc::invalid_argument, path + ": this isn't a regular file.");
  auto content = platform::read_file_bounded(path, bytes_max);
  if (!content)
    return make_error(errc::invalid_argument,
                      path + ": it can't be read; check its owner and permissions.");
  if (content->size() > bytes_max)
    return make_error(errc::invalid_argument,
                      path + ": it is too long to be a certificate or a key.");
  return std::move(*content);
}

result<void> make_directory(const std::string& path) {
  if (::mkdir(path.c_str(), 0700) != 0)
    return errno == EEXIST ? result<void>{} : system_error(path, "the directory can't be created");
  const auto made = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (made >= 0) {
    give_to_owner_of(path + "/..", made);
    ::close(made);
  }
  sync_folder(path + "/..");
  return {};
}

} // namespace quorate::app
