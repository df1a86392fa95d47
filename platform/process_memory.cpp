#include "platform/process_memory.hpp"

#include <algorithm>
#include <fstream>
#include <string_view>

namespace quorate::platform {

namespace {

using optional_byte_count = std::optional<std::uint64_t>;

optional_byte_count min_of_limits(optional_byte_count a, optional_byte_count b) {
  return a && b ? std::min(a, b) : a ? a : b;
}

/// Reads a limit from a cgroup file. Returns nullopt, meaning unlimited, if the file is missing or
/// holds no number.
optional_byte_count read_cgroup_limit_file(const std::string& file) {
  std::ifstream in{file};
  std::uint64_t out = 0;
  return in >> out ? optional_byte_count{out} : optional_byte_count{};
}

optional_byte_count physical_memory(const std::string& root) {
  std::ifstream in{root + "/proc/meminfo"};
  std::string name;
  std::uint64_t kib = 0;
  return in >> name >> kib && name == "MemTotal:" ? optional_byte_count{kib * 1'024}
                                                  : optional_byte_count{};
}

/// Returns the lowest limit of a cgroup and its ancestors.
optional_byte_count cgroup_memory_limit_bytes(const std::string& top, std::string group,
                                              const std::string& file) {
  auto out = read_cgroup_limit_file(top + '/' + file);
  for (; group.size() > 1; group.erase(group.rfind('/')))
    out = min_of_limits(out, read_cgroup_limit_file((top + group).append("/").append(file)));
  return out;
}

} // namespace

optional_byte_count process_memory_limit_bytes(const std::string& root) {
  auto out = physical_memory(root);
  std::ifstream in{root + "/proc/self/cgroup"};
  for (std::string line; std::getline(in, line);) { // Each line is id:controllers:/path.
    const auto first = line.find(':');
    const auto second = line.find(':', first + 1);
    if (second == std::string::npos || line.compare(second + 1, 1, "/") != 0)
      continue;
    const auto controllers = std::string_view{line}.substr(first + 1, second - first - 1);
    const auto group = line.substr(second + 1);
    if (controllers.empty())
      out = min_of_limits(out,
                          cgroup_memory_limit_bytes(root + "/sys/fs/cgroup", group, "memory.max"));
    else if (controllers == "memory")
      out = min_of_limits(out, cgroup_memory_limit_bytes(root + "/sys/fs/cgroup/memory", group,
                                                         "memory.limit_in_bytes"));
  }
  return out;
}

} // namespace quorate::platform
