// The checkers' measure of how well voters are spread over zones, independent of the policy's code.
#pragma once

#include "runtime/membership/nodes_config.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>

namespace quorate::sim {

/// Whether replacing `leaving` by `joining` lowers the highest number of voters in one zone. False
/// if a zone is unknown.
inline bool improves_zone_spread(const membership::nodes_config& nodes, node_id leaving,
                                 node_id joining) {
  std::map<std::string, std::size_t> before;
  std::map<std::string, std::size_t> after;
  std::size_t most_before = 0;
  std::size_t most_after = 0;
  for (const auto id : nodes.members()) {
    most_before = std::max(most_before, ++before[nodes.labels_of(id).zone]);
    most_after = std::max(most_after, ++after[nodes.labels_of(id == leaving ? joining : id).zone]);
  }
  return before.count("") == 0 && after.count("") == 0 && most_after < most_before;
}

} // namespace quorate::sim
