// How automation spreads voters over zones. Zones are a preference: they rank candidates, and never
// leave a place vacant. In a ranking, all nodes without a zone count as one zone.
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

/// Orders learners by preference for a vote: durable ones first, and each from the zone with the
/// fewest voters once the learners before it vote. `leaving` doesn't count. Ties keep their order.
std::vector<node_id> sort_for_promotion(const nodes_config& config, std::vector<node_id> learners,
                                        node_id leaving = {});

/// Orders voters by preference for release: unresponsive ones first, then each from the zone with
/// the most remaining voters. Ties keep their order.
std::vector<node_id> sort_for_demotion(const nodes_config& config, const observations& observed,
                                       std::vector<node_id> voters);

/// Returns the follower whose replacement by `candidate` would lower the highest number of voters
/// in one zone. Returns none if there is no such follower, if automatic replacement is off, or if
/// any voter is missing, down or without a zone.
node_id voter_in_overfull_zone(const nodes_config& config, const observations& observed,
                               node_id candidate);

} // namespace quorate::membership
