// Spreads voters over availability zones. Zones affect only the order of candidates, and never
// prevent a voter vacancy from being filled. Nodes without a zone are treated as one zone.
//
// Thread safety: pure functions.
#pragma once

#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/observations.hpp"

#include <cstddef>
#include <set>
#include <vector>

namespace quorate::membership {

/// Counts the `nodes` that are in the same zone as `node`.
std::size_t count_in_same_zone(const nodes_config& config, const std::set<node_id>& nodes,
                               node_id node);

/// Sorts learners in the order in which they should be promoted: durable learners first, then
/// learners from the zone with the fewest voters. The counts include the learners sorted earlier,
/// and exclude the voter `leaving`. The sort is stable.
std::vector<node_id> sort_for_promotion(const nodes_config& config, std::vector<node_id> learners,
                                        node_id leaving = {});

/// Sorts voters in the order in which they should be demoted: unresponsive voters first, then
/// voters from the zone with the most remaining voters. The sort is stable.
std::vector<node_id> sort_for_demotion(const nodes_config& config, const observations& observed,
                                       std::vector<node_id> voters);

/// Returns whether replacing the voter `leaving` by `joining` lowers the highest number of voters
/// in one zone. Returns false if any of the zones is unknown.
bool lowers_fullest_zone(const nodes_config& config, node_id leaving, node_id joining);

/// Returns the follower whose replacement by `candidate` would lower the highest number of voters
/// in one zone. Returns none if there is no such follower, if automatic replacement is off, or if
/// any voter is missing, down or without a zone.
node_id voter_in_overfull_zone(const nodes_config& config, const observations& observed,
                               node_id candidate);

} // namespace quorate::membership
