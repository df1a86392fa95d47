// Raises a cluster's feature level so that an older build never has to apply an entry it doesn't
// understand.
//
// A node's row never records a feature level above the cluster's. An ordinary membership change
// therefore can't raise the cluster's level, which would be unsafe while an older voter is still
// leaving or an older node leads. The level that a node's build supports is recorded in the row's
// `format` field instead. When all members and learners support a newer level and no joint change
// is in progress, one `update` writes that level into all their rows.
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

/// Returns the versions to store in a node's row when the cluster is at `level`.
node_versions versions_to_record(node_versions reported, std::uint16_t level);

/// Returns the highest level that all members and learners support once `changed` is applied, but
/// at least the current level. O(members + learners).
std::uint16_t highest_common_feature_level(const nodes_config& config,
                                           const std::vector<node_record>& changed);

/// Sets the feature level in the rows that an `update` changes. If the cluster's level rises, also
/// adds the rows of all members and learners to `changed`. O(changed + members + learners).
void set_row_feature_levels(const nodes_config& config, std::vector<node_record>& changed);

/// Returns the `update` that raises the cluster to `feature_level_min`. It changes the rows of all
/// members and learners, also of those that are down or lost, which would never report a new build.
/// The config must not be joint. O(members + learners).
delta make_level_raise_delta(const nodes_config& config);

/// Returns the error for a node whose highest level, `local_level`, is below the cluster's.
error level_too_low_error(std::uint16_t cluster, std::uint16_t local_level);

/// Lists the members and learners whose builds don't support `level`: `db1, db3`. O(members +
/// learners).
std::string nodes_below_feature_level(const nodes_config& config, std::uint16_t level);

} // namespace quorate::membership
