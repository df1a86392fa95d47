// Rules for when automation may promote an in-memory node to voter.
//
// An in-memory voter loses its log and its identity with each restart. If such nodes collect the
// votes of durable ones, a routine deployment loses the quorum permanently. An operator may still
// name an in-memory node explicitly.
//
// Thread safety: pure functions.
#pragma once

#include "runtime/membership/nodes_config.hpp"

#include <cstdint>

namespace quorate::membership {

/// From this level on, no leader admits a worker.
inline constexpr std::uint16_t worker_role_feature_level = 5;

/// False for a node without a row.
bool is_durable(const nodes_config& config, node_id node);

/// Whether `learner` may take the place of `member`.
bool may_replace_member(const nodes_config& config, node_id member, node_id learner);

/// Returns whether `learner` may fill a voter vacancy. Once durable voters are a majority of the
/// target, the remaining vacancies are reserved for durable nodes. O(members).
bool may_fill_voter_vacancy(const nodes_config& config, node_id learner);

/// O(members).
bool has_durable_member(const nodes_config& config);

} // namespace quorate::membership
