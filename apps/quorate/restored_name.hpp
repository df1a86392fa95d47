// The cluster name of a restored data directory, which is the default of `--cluster-name` there. A
// node needs the name before it has read its storage, so `backup restore` writes it to a small
// file.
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

/// Returns an empty string if the directory records no name, or its record is incomplete.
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
  ::unlink(path.c_str()); // With O_EXCL, root never writes through a link.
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
