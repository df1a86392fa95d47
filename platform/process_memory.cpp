#include "platform/process_memory.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <string_view>

// Null unless the program has jemalloc.
extern "C" __attribute__((weak, visibility("default"))) int mallctl(const char*, void*,
                                                                    std::size_t*, void*,
                                                                    std::size_t);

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

/// With cgroup v1, a container sees the limits of its ancestors only in this file.
optional_byte_count inherited_limit_bytes(const std::string& statistics_file) {
  std::ifstream in{statistics_file};
  std::string name;
  for (std::uint64_t value = 0; in >> name >> value;)
    if (name == "hierarchical_memory_limit")
      return value;
  return std::nullopt;
}

optional_byte_count resource_limit_bytes(decltype(RLIMIT_DATA) resource) {
  rlimit limit{};
  return ::getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY
           ? optional_byte_count{limit.rlim_cur}
           : std::nullopt;
}

struct memory_usage {
  std::uint64_t mapped_bytes = 0;
  std::uint64_t anonymous_resident_bytes = 0;
  std::uint64_t data_bytes = 0;
};

std::optional<memory_usage> read_memory_usage() {
  std::ifstream in{"/proc/self/statm"};
  std::array<std::uint64_t, 6> pages{}; // Size, resident, shared, text, unused, data; see proc(5).
  for (auto& field : pages)
    if (!(in >> field))
      return std::nullopt;
  const auto page_bytes = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  return memory_usage{pages[0] * page_bytes, (pages[1] - pages[2]) * page_bytes,
                      pages[5] * page_bytes};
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
    if (controllers.empty()) {
      for (const auto* file : {"memory.max", "memory.high"})
        out = min_of_limits(out, cgroup_memory_limit_bytes(root + "/sys/fs/cgroup", group, file));
    } else if (controllers == "memory") {
      out = min_of_limits(out, cgroup_memory_limit_bytes(root + "/sys/fs/cgroup/memory", group,
                                                         "memory.limit_in_bytes"));
      out = min_of_limits(out, inherited_limit_bytes(root + "/sys/fs/cgroup/memory/memory.stat"));
    }
  }
  return out;
}

optional_byte_count usable_memory_bytes() {
  return min_of_limits(
    process_memory_limit_bytes(),
    min_of_limits(resource_limit_bytes(RLIMIT_DATA), resource_limit_bytes(RLIMIT_AS)));
}

optional_byte_count resident_memory_bytes() {
  const auto used = read_memory_usage();
  return used ? optional_byte_count{used->anonymous_resident_bytes} : std::nullopt;
}

optional_byte_count free_memory_bytes(optional_byte_count limit_bytes) {
  const auto used = read_memory_usage();
  if (!used)
    return std::nullopt;
  const auto rest = [](optional_byte_count limit, std::uint64_t bytes) {
    return limit ? optional_byte_count{*limit - std::min(*limit, bytes)} : std::nullopt;
  };
  return min_of_limits(rest(limit_bytes, used->anonymous_resident_bytes),
                       min_of_limits(rest(resource_limit_bytes(RLIMIT_DATA), used->data_bytes),
                                     rest(resource_limit_bytes(RLIMIT_AS), used->mapped_bytes)));
}

void flush_allocator_cache() noexcept {
  if (mallctl != nullptr)
    mallctl("thread.tcache.flush", nullptr, nullptr, nullptr, 0);
}

} // namespace quorate::platform
