// The ETCD_* variables of this process, which only `quorate etcd` reads.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::app {

/// Returns the sorted names of the non-empty ETCD_* environment variables. Omits the variables that
/// Kubernetes injects for any service whose name starts with "etcd".
inline std::vector<std::string> etcd_env_variable_names() {
  std::vector<std::string> names;
  for (auto** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const std::string_view text{*entry};
    const auto name = text.substr(0, text.find('='));
    if (name.rfind("ETCD_", 0) != 0 || text.size() <= name.size() + 1)
      continue;
    const auto contains = [name](const char* part) { return name.find(part) != name.npos; };
    if (!contains("_SERVICE_HOST") && (!contains("_PORT") || contains("_REUSE_PORT")))
      names.emplace_back(name);
  }
  std::sort(names.begin(), names.end());
  return names;
}

} // namespace quorate::app
