#include "platform/rocksdb/host_files.hpp"

#include "platform/descriptor.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

namespace quorate::storage {

namespace {

using platform::descriptor;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

IOStatus errno_status(const std::string& path, int error_number) {
  return IOStatus::IOError(path, std::generic_category().message(error_number));
}

descriptor open_file(const std::string& path, int options) {
  return descriptor{::open(path.c_str(), options | O_CLOEXEC, S_IRUSR | S_IWUSR)};
}

class held_file_lock final : public rocksdb::FileLock {
public:
  explicit held_file_lock(descriptor on) : file_(std::move(on)) {
    // nop
  }

private:
  descriptor file_;
};

/// The ownership and modes to apply when the data belongs to another user.
struct file_ownership {
  uid_t user = 0;
  gid_t group = 0;
  mode_t file_mode = 0;
  mode_t directory_mode = 0;
};

constexpr mode_t group_and_other_bits = S_IRWXG | S_IRWXO;

/// Restricts a world-accessible mode to the owner. Keeps group-only access, which may be
/// deliberate, for example for backups.
mode_t mode_without_world_access(mode_t mode) {
  mode &= S_IRWXU | group_and_other_bits;
  return (mode & S_IRWXO) != 0 ? mode & ~group_and_other_bits : mode;
}

/// Removes world access from the directory's files. Best effort: fails for files of other users.
void remove_world_access(const std::string& directory) {
  std::error_code problem;
  std::filesystem::directory_iterator at{directory, problem};
  for (; !problem && at != std::filesystem::directory_iterator{}; at.increment(problem)) {
    const auto file = open_file(at->path().string(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
    struct stat found {};
    if (file.is_open() && ::fstat(file.get(), &found) == 0 && S_ISREG(found.st_mode)
        && (found.st_mode & S_IRWXO) != 0)
      static_cast<void>(::fchmod(file.get(), mode_without_world_access(found.st_mode)));
  }
}

/// Returns the parent directory, whose owner a new data directory inherits.
std::string parent_directory(const std::string& directory) {
  const auto end = directory.find_last_not_of('/');
  const auto parent = std::filesystem::path{directory.substr(0, end + 1)}.parent_path().string();
  return parent.empty() ? "." : parent;
}

/// Returns the owner of the data if that isn't the current user. Prefers the owner of the durable
/// mark file, which a node creates first and never replaces. The directory's owner is less
/// reliable, because it may be the user who mounted the volume.
std::optional<file_ownership> data_owner_if_other_user(const std::string& directory) {
  struct stat top {};
  struct stat mark {};
  const bool is_there = ::stat(directory.c_str(), &top) == 0;
  if (!is_there && ::stat(parent_directory(directory).c_str(), &top) != 0)
    return std::nullopt;
  const auto self = ::geteuid();
  if (::stat((directory + "/durable_mark").c_str(), &mark) == 0)
    return mark.st_uid != self
             ? std::optional{file_ownership{mark.st_uid, mark.st_gid,
                                            mode_without_world_access(mark.st_mode),
                                            mode_without_world_access(top.st_mode)}}
             : std::nullopt;
  if (self != 0 || top.st_uid == self)
    return std::nullopt; // There is no data yet, so the current user becomes its owner.
  return file_ownership{top.st_uid, top.st_gid, S_IRUSR | S_IWUSR, S_IRWXU};
}

class host_file_system final : public rocksdb::FileSystemWrapper {
public:
  explicit host_file_system(const std::string& directory)
    : FileSystemWrapper(rocksdb::FileSystem::Default()),
      data_owner_(data_owner_if_other_user(directory)) {
    // nop
  }

  const char* Name() const override {
    return "quorate's host files";
  }

  // -- open file description (OFD) locks ----------------------------------------------------------

  IOStatus LockFile(const std::string& path, const IOOptions&, rocksdb::FileLock** out,
                    IODebugContext*) override {
    chown_to_data_owner(path, O_WRONLY | O_CREAT);
    auto file = open_file(path, O_RDWR | O_CREAT);
    if (!file.is_open())
      return errno_status(path, errno);
    struct flock whole {};
    whole.l_type = F_WRLCK;
    whole.l_whence = SEEK_SET;
    if (::fcntl(file.get(), F_OFD_SETLK, &whole) != 0)
      return errno_status(path, errno);
    *out = new held_file_lock{std::move(file)};
    // Version 0.1.0 created world-readable files.
    remove_world_access(path.substr(0, path.rfind('/')));
    return IOStatus::OK();
  }
  IOStatus UnlockFile(rocksdb::FileLock* lock, const IOOptions&, IODebugContext*) override {
    const std::unique_ptr<held_file_lock> owned{static_cast<held_file_lock*>(lock)};
    return IOStatus::OK();
  }

  // -- queries ------------------------------------------------------------------------------------

  IOStatus FileExists(const std::string& path, const IOOptions&, IODebugContext*) override {
    struct stat found {};
    if (::stat(path.c_str(), &found) == 0)
      return IOStatus::OK();
    return errno == ENOENT || errno == ENOTDIR ? IOStatus::NotFound(path)
                                               : errno_status(path, errno);
  }
  IOStatus GetFreeSpace(const std::string& path, const IOOptions&, std::uint64_t* out,
                        IODebugContext*) override {
    struct statvfs found {};
    if (::statvfs(path.c_str(), &found) != 0)
      return errno_status(path, errno);
    const auto free = free_bytes_of(found);
    if (!free)
      return IOStatus::NotSupported(path);
    *out = *free;
    return IOStatus::OK();
  }

  // -- creating files and directories -------------------------------------------------------------

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* out,
                           IODebugContext* debug) override {
    chown_to_data_owner(path, O_WRONLY | O_CREAT);
    // Create the file first, because RocksDB would make it world-readable. An existing file keeps
    // its mode.
    const auto made = open_file(path, O_WRONLY | O_CREAT);
    if (!made.is_open())
      return errno_status(path, errno);
    return target()->NewWritableFile(path, options, out, debug);
  }
  /// If `old` isn't writable because another user created it, deletes `old` and creates a new file
  /// instead.
  IOStatus ReuseWritableFile(const std::string& path, const std::string& old,
                             const rocksdb::FileOptions& options,
                             std::unique_ptr<rocksdb::FSWritableFile>* out,
                             IODebugContext* debug) override {
    if (::faccessat(AT_FDCWD, old.c_str(), W_OK, AT_EACCESS) == 0 || errno != EACCES)
      return target()->ReuseWritableFile(path, old, options, out, debug);
    auto s = target()->DeleteFile(old, options.io_options, debug);
    return s.ok() ? NewWritableFile(path, options, out, debug) : s;
  }
  IOStatus CreateDir(const std::string& path, const IOOptions& options,
                     IODebugContext* debug) override {
    if (::mkdir(path.c_str(), S_IRWXU) != 0)
      return target()->CreateDir(path, options, debug); // Lets RocksDB report the error.
    chown_to_data_owner(path, O_RDONLY | O_DIRECTORY);
    return IOStatus::OK();
  }
  IOStatus CreateDirIfMissing(const std::string& path, const IOOptions& options,
                              IODebugContext* debug) override {
    return FileExists(path, options, debug).IsNotFound()
             ? CreateDir(path, options, debug)
             : target()->CreateDirIfMissing(path, options, debug);
  }

private:
  /// Gives a new file to the data's owner before anything is written. Never follows symlinks. Best
  /// effort: without root, only group and mode can change.
  void chown_to_data_owner(const std::string& path, int flags) const {
    if (!data_owner_)
      return;
    const auto file = open_file(path, flags | O_NOFOLLOW);
    struct stat found {};
    if (!file.is_open() || ::fstat(file.get(), &found) != 0 || found.st_uid == data_owner_->user
        || found.st_uid != ::geteuid())
      return;
    const auto mode = (flags & O_DIRECTORY) != 0 ? data_owner_->directory_mode
                                                 : data_owner_->file_mode;
    if (::fchown(file.get(), data_owner_->user, data_owner_->group) != 0
        && ::fchown(file.get(), static_cast<uid_t>(-1), data_owner_->group) != 0)
      return; // This user isn't in the owner's group.
    static_cast<void>(::fchmod(file.get(), mode));
  }

  std::optional<file_ownership> data_owner_; ///< Empty unless another user owns the data.
};

} // namespace

std::shared_ptr<rocksdb::FileSystem> make_host_file_system(const std::string& directory) {
  return std::make_shared<host_file_system>(directory);
}

/// Blocks are counted in units of `f_frsize`; `f_bsize` is only the preferred I/O size, 1 MB on
/// some network file systems. FUSE file systems may report no blocks at all.
std::optional<std::uint64_t> free_bytes_of(const struct statvfs& found) {
  if (found.f_blocks == 0)
    return std::nullopt;
  return std::uint64_t{found.f_bavail} * found.f_frsize;
}

} // namespace quorate::storage
