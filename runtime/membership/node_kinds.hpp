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

/// Returns whether the node stores its log on disk. Returns false for an unknown node.
bool is_durable(const nodes_config& config, node_id node);

/// Returns whether `learner` may replace `member`: an in-memory learner must not replace a durable
/// member.
bool may_replace_member(const nodes_config& config, node_id member, node_id learner);

/// Returns whether `learner` may fill a voter vacancy. Once durable voters are a majority of the
/// target, the remaining vacancies are reserved for durable nodes. O(members).
bool may_fill_voter_vacancy(const nodes_config& config, node_id learner);

/// Returns whether the node that sends `request` may take the name of the row `holder`, as far as
/// their kinds are concerned. `holder_has_shut_down` means that the leader got a shutdown notice.
bool kind_may_take_name(const node_record& holder, const register_request& request,
                        bool holder_has_shut_down);

/// Returns whether a worker registers with the address of the worker `holder`.
bool may_be_restarted_worker(const node_record& holder, const register_request& request);

/// Returns whether any member stores its log on disk. O(members).
bool has_durable_member(const nodes_config& config);

} // namespace quorate::membership
