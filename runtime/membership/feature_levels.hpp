// How a cluster comes to a newer feature level without a moment in which an older build has to
// apply what it doesn't know.
//
// No row names a higher level than the cluster's, so no change of the members can raise it: not
// while a voter of an older build is leaving in a joint change, and not by a leader of an older
// build. Instead rows also say, as `format`, which level the node's build knows. When all members
// and learners know a newer one and nobody is leaving, one `update` writes it into all their rows.
//
// Leaders of release 0.1.0 write down what they are told. So a node names as `feature_level` what
// that release knows, and its own leader reads the rest from `format`.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/result.hpp"
#include "messages/membership.hpp"
#include "runtime/membership/nodes_config.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace quorate::membership {

/// From this level on the policy removes outsiders that are gone for good. A build that knows it
/// joins again by itself when it is told `node_forgotten`.
inline constexpr std::uint16_t outsider_expiry_level = 4;

/// What a node tells of its build, which knows `feature_level`.
node_versions reported_versions(const node_versions& build);

/// The newest level that the build knows of which somebody told, or a row tells.
std::uint16_t supported_level(const node_versions& x) noexcept;

/// What a row says of a node that told this, in a cluster of that level.
node_versions recorded_versions(node_versions reported, std::uint16_t level);

/// The level that the cluster can have: with these rows changed, what all members and learners
/// know, or what it has already. O(members + learners).
std::uint16_t reachable_level(const nodes_config& config, const std::vector<node_record>& changed);

/// Makes the rows of an `update` agree on the level, and adds those of members and learners if it
/// rises. O(changed + members + learners).
void align_levels(const nodes_config& config, std::vector<node_record>& changed);

/// Why a node that takes part in levels up to `own` can't be in such a cluster.
error level_too_low_error(std::uint16_t cluster, std::uint16_t local_level);

/// The members and learners whose builds don't know that level: `db1, db3`. O(members + learners).
std::string names_below_level(const nodes_config& config, std::uint16_t level);

} // namespace quorate::membership
