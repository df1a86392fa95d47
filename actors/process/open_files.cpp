#include "actors/process/open_files.hpp"

#include <dirent.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include <limits>

namespace quorate::api {

std::size_t open_file_limit() {
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur == RLIM_INFINITY)
    return std::numeric_limits<std::size_t>::max();
  return static_cast<std::size_t>(files.rlim_cur);
}

std::size_t count_open_files(std::size_t limit) {
  // Estimate the count by opening a descriptor. The kernel allocates the lowest free number, so a
  // low number suggests that few files are open.
  const auto next = ::eventfd(0, EFD_CLOEXEC);
  if (next < 0)
    return limit;
  ::close(next);
  if (static_cast<std::size_t>(next) < limit / 4)
    return 0;
  auto* directory = ::opendir("/proc/self/fd");
  if (directory == nullptr)
    return static_cast<std::size_t>(next);
  std::size_t out = 0;
  while (::readdir(directory) != nullptr)
    ++out;
  ::closedir(directory);
  constexpr std::size_t others = 3; // `.`, `..` and the descriptor from opendir.
  return out - others;
}

} // namespace quorate::api
