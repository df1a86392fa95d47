// Explains membership decisions to operators. These pure functions evaluate the controller's own
// guards, so an explanation can't disagree with the decision.
//
// The functions are stateless and may run on any thread. Each takes O(members + learners);
// `describe_policy_plan` takes O(rows) if a node can be admitted.
#pragma once

#include "quorate/explain.hpp"
#include "quorate/result.hpp"
#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/observations.hpp"

#include <string>

namespace quorate::membership {

/// Explains a node's current position. `busy` describes the change in flight, if any, which blocks
/// all other changes. Errors: `unknown_node`.
result<explanation> explain(const nodes_config& config, const observations& observed, node_id node,
                            const std::string& busy = {});

/// Returns the policy's next transition, or the condition that the policy waits for. The caller
/// fills in the change in flight.
membership_plan describe_policy_plan(const nodes_config& config, const observations& observed);

/// Returns the change that an intent would make now, or its refusal.
result<intent_preview> dry_run(const nodes_config& config, const observations& observed,
                               const reconfigure_request& request);

/// Returns the node state changes in `moves` with each node's name added, sorted by node id. O(n
/// log n).
std::vector<node_move> with_node_names(const std::vector<move>& moves, const nodes_config& before,
                                       const delta& change);

/// Describes a change for operators. The list of affected nodes is left empty if `config` already
/// includes the change.
change_preview make_change_preview(const nodes_config& config, const delta& change,
                                   node_id hands_over_to);

/// Explains why an intent is deferred: `this leader hasn't heard from n2 and n3 yet; ...`.
std::string describe_intent_deferral(const nodes_config& config, const observations& observed);

} // namespace quorate::membership
