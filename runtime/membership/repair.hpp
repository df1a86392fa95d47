// Rules that give the repair of a failed voter priority over other changes.
//
// Thread safety: pure functions. Complexity: O(members).
#pragma once

#include "runtime/membership/nodes_config.hpp"

#include <cstddef>

namespace quorate::membership {

/// Returns how many members and learners the policy allows together. Each lost voter adds a place,
/// so that its successor needs no warm spare's place.
std::size_t replica_capacity(const nodes_config& config);

/// Returns whether the policy may admit another learner.
bool has_room_for_learner(const nodes_config& config);

/// Returns whether the automatic replacement of `member` by `learner` counts against the eviction
/// budget. The budget limits the damage of wrongly presuming members dead. That risk doesn't exist
/// if the disk is known to be lost, or if the exchange also improves the spread over zones.
bool spends_eviction_budget(const nodes_config& config, node_id member, node_id learner);

} // namespace quorate::membership
