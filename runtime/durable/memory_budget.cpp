#include "runtime/durable/memory_budget.hpp"

#include <algorithm>
#include <cstddef>
#include <numeric>

namespace quorate::durable {

namespace {

/// The headroom takes the growth between two measurements, and the kernel's memory.
constexpr std::uint64_t headroom_divisor = 8;
constexpr std::uint64_t budget_floor_divisor = 16;

std::uint64_t entities_budget(const process_memory& process,
                              const std::vector<std::uint64_t>& sets) {
  const auto entity_bytes = std::accumulate(sets.begin(), sets.end(), std::uint64_t{0});
  const auto other_bytes = process.resident_bytes - std::min(process.resident_bytes, entity_bytes);
  const auto target = process.limit_bytes - process.limit_bytes / headroom_divisor;
  return std::max(target - std::min(target, other_bytes),
                  process.limit_bytes / budget_floor_divisor);
}

} // namespace

std::vector<std::uint64_t> memory_shares(const process_memory& process,
                                         const std::vector<std::uint64_t>& sets) {
  if (sets.empty())
    return {};
  auto left = entities_budget(process, sets);
  std::vector<std::size_t> smallest_first(sets.size());
  std::iota(smallest_first.begin(), smallest_first.end(), std::size_t{0});
  std::stable_sort(smallest_first.begin(), smallest_first.end(),
                   [&](std::size_t a, std::size_t b) { return sets[a] < sets[b]; });
  // Each set asks for more than it uses, so that it can grow until the next decision.
  const auto growth_min = left / 16 / sets.size();
  std::vector<std::uint64_t> out(sets.size());
  auto unserved = sets.size();
  for (const auto index : smallest_first) {
    const auto used = sets[index];
    out[index] = std::min<std::uint64_t>(used + used / 4 + growth_min, left / unserved--);
    left -= out[index];
  }
  for (auto& share : out)
    share += left / sets.size();
  return out;
}

} // namespace quorate::durable
