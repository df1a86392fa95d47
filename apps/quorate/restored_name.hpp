// Stores the cluster name in a restored data directory, as the default for `--cluster-name`. A node
// needs the name before it opens its storage, so `backup restore` writes the name to a small file.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fstream>
#include <string>

namespace quorate::app {

inline std::string restored_cluster_name_path(const std::string& data_dir) {
  return data_dir + "/restored_cluster_name";
}

/// Returns the cluster name stored in the directory, or an empty string if the file is missing or
/// incomplete.
inline std::string read_restored_cluster_name(const std::string& data_dir) {
  std::string name;
  std::ifstream file{restored_cluster_name_path(data_dir)};
  return !data_dir.empty() && std::getline(file, name) && !file.eof() ? name : std::string{};
}

/// Records the cluster name, and returns whether that succeeded. The file gets the directory's
/// owner, like the other restored files.
inline bool write_restored_cluster_name(const std::string& data_dir, const std::string& name) {
  if (read_restored_cluster_name(data_dir) == name)
    return true;
  const auto path = restored_cluster_name_path(data_dir);
  // Remove the file and recreate it with O_EXCL, so that root never writes through a symlink.
  ::unlink(path.c_str());
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (file < 0)
    return false;
  const auto line = name + '\n';
  struct stat directory {};
  const bool is_written = ::write(file, line.data(), line.size())
                            == static_cast<ssize_t>(line.size())
                          && ::stat(data_dir.c_str(), &directory) == 0
                          && (::geteuid() != 0
                              || ::fchown(file, directory.st_uid, directory.st_gid) == 0)
                          && ::fsync(file) == 0;
  return ::close(file) == 0 && is_written;
}

} // namespace quorate::app
