// The lifecycle made visible: pure functions of config and observations, over the guards by which
// the controller decides. So an explanation can't disagree with the decision.
//
// All may run in any thread, as they keep nothing. Each takes O(members + learners), `next_steps`
// O(rows) where there is room to admit.
#pragma once

#include "quorate/explain.hpp"
#include "quorate/result.hpp"
#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/observations.hpp"

#include <string>

namespace quorate::membership {

/// Says why the node is where it is; refuses an `unknown_node`. `busy` says what is in flight, if
/// anything is: nothing else is possible meanwhile.
result<explanation> explain(const nodes_config& config, const observations& seen, node_id node,
                            const std::string& busy = {});

/// What the policy does now, or what it waits for. The controller adds what is under way.
membership_plan next_steps(const nodes_config& config, const observations& seen);

/// What an intent would do now, or the refusal that it would get.
result<intent_preview> dry_run(const nodes_config& config, const observations& seen,
                               const reconfigure_request& request);

/// The moves of nodes, with their names, ascending by id. O(moves * log moves).
std::vector<node_move> with_node_names(const std::vector<move>& moves, const nodes_config& before,
                                       const delta& change);

/// Shows a change; its moves are left out if it is applied already.
change_preview preview(const nodes_config& config, const delta& change, node_id hands_over_to);

/// `this leader hasn't heard of n2 and n3 yet; …`: why an intent is held.
std::string deferral_text(const nodes_config& config, const observations& seen);

} // namespace quorate::membership
