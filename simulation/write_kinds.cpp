#include "simulation/write_kinds.hpp"

#include <algorithm>

namespace quorate::simulated {

namespace {

constexpr const char* unconditional_group = "unconditional";
constexpr std::size_t key_segments_max = 3;
constexpr std::size_t key_bytes_max = 100;
/// This many different segments in one position are ids, which don't distinguish kinds.
constexpr std::size_t branches_max = 24;
/// Longer than the default faults, during which a service may not write.
constexpr nanos branch_lifetime = 20s;

} // namespace

write_kind kind_of(const simulation_hooks::write& write) {
  const auto key = write.key.substr(0, key_bytes_max);
  const bool is_internal = key.empty() || key.rfind("_quorate/", 0) == 0;
  write_kind out{is_internal            ? "internal"
                 : write.is_conditional ? "conditional"
                                        : unconditional_group};
  for (std::size_t start = 0; start < key.size() && out.size() <= key_segments_max;) {
    const auto end = std::min(key.find_first_of("/:.-", start), key.size());
    if (end != start)
      out.push_back(key.find_first_of("0123456789", start) < end ? "#"
                                                                 : key.substr(start, end - start));
    start = end + 1;
  }
  out.push_back(write.operation);
  return out;
}

void write_kinds::add(const write_kind& kind, nanos now) {
  write_kind path;
  for (const auto& segment : kind) {
    remove_old_branches(path, now);
    auto& branches = branches_[path];
    if (branches.size() == branches_max && branches.count(segment) == 0)
      return;
    branches[segment] = now;
    path.push_back(segment);
  }
}

write_kind write_kinds::choose(std::uint64_t choice, std::size_t unconditional_weight, nanos now) {
  for (write_kind path;;) {
    remove_old_branches(path, now);
    std::vector<std::string> options;
    for (const auto& [segment, time] : branches_[path])
      options.insert(options.end(),
                     path.empty() && segment == unconditional_group ? unconditional_weight : 1,
                     segment);
    if (options.empty() || options.size() == branches_max)
      return path;
    path.push_back(options[choice % options.size()]);
    choice /= options.size();
  }
}

void write_kinds::remove_old_branches(const write_kind& parent, nanos now) {
  auto& branches = branches_[parent];
  for (auto next = branches.begin(); next != branches.end();) {
    const auto branch = next++;
    if (now - branch->second < branch_lifetime)
      continue;
    auto path = parent;
    path.push_back(branch->first);
    const auto first = branches_.lower_bound(path);
    path.back() += '\0';
    branches_.erase(first, branches_.lower_bound(path));
    branches.erase(branch);
  }
}

} // namespace quorate::simulated
