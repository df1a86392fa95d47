// Raises a cluster's feature level so that an older build never has to apply an entry it doesn't
// understand.
//
// A node's row never records a feature level above the cluster's. An ordinary membership change
// therefore can't raise the cluster's level, which would be unsafe while an older voter is still
// leaving or an older node leads. The level that a node's build supports is recorded in the row's
// `format` field instead. When all members and learners support a newer level and no joint change
// is in progress, one `update` writes that level into all their rows.
//
// Leaders of release 0.1.0 record reported versions unchanged. A node therefore reports at most
// that release's level as `feature_level`, and newer leaders read its real level from `format`.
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

/// The feature level from which the policy removes long-absent outsiders (nodes that are neither
/// voters nor learners). Builds of this level rejoin automatically when they receive
/// `node_forgotten`.
inline constexpr std::uint16_t outsider_expiry_feature_level = 4;

/// Returns whether the policy may remove the row of a long-absent outsider, given the cluster's
/// feature level.
bool may_expire(const node_record& row, std::uint16_t cluster_level) noexcept;

/// Returns the versions that a node of this build reports to the leader.
node_versions versions_to_report(const node_versions& build);

/// Returns the highest level that a build supports, given its reported or recorded versions.
std::uint16_t supported_feature_level(const node_versions& x) noexcept;

/// Returns the versions to store in a node's row when the cluster is at `level`.
node_versions versions_to_record(node_versions reported, std::uint16_t level);

/// Returns the highest level that all members and learners support once `changed` is applied, but
/// at least the current level. O(members + learners).
std::uint16_t highest_common_feature_level(const nodes_config& config,
                                           const std::vector<node_record>& changed);

/// Sets the feature level in the rows that an `update` changes. If the cluster's level rises, also
/// adds the rows of all members and learners to `changed`. O(changed + members + learners).
void set_row_feature_levels(const nodes_config& config, std::vector<node_record>& changed);

/// Returns the error for a node whose highest level, `local_level`, is below the cluster's.
error level_too_low_error(std::uint16_t cluster, std::uint16_t local_level);

/// Lists the members and learners whose builds don't support `level`: `db1, db3`. O(members +
/// learners).
std::string nodes_below_feature_level(const nodes_config& config, std::uint16_t level);

} // namespace quorate::membership
