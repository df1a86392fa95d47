#include "runtime/sharding/reachability.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

namespace quorate::sharding {

std::set<std::string> unreachable_owners(const unreachable_reports& reports,
                                         const std::set<std::string>& owners) {
  constexpr std::size_t votes_to_exclude = 2;
  const auto half = owners.size() / 2;
  std::map<std::string, std::size_t> votes;
  for (const auto& [caller, processes] : reports) {
    std::vector<std::pair<std::string, route_kind>> reported;
    std::copy_if(processes.begin(), processes.end(), std::back_inserter(reported),
                 [&owners](const auto& x) { return owners.count(x.first) != 0; });
    if (reported.size() <= half)
      for (const auto& [name, route] : reported)
        votes[name] += route == route_kind::relayed ? 1 : votes_to_exclude;
  }
  std::set<std::pair<std::size_t, std::string>> by_votes;
  for (const auto& [name, count] : votes)
    if (count >= votes_to_exclude)
      by_votes.emplace(count, name);
  std::set<std::string> out;
  for (auto next = by_votes.rbegin(); next != by_votes.rend() && out.size() < half; ++next)
    out.insert(next->second);
  return out;
}

} // namespace quorate::sharding
