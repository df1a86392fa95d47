// What an operator's intent means as a proposal, and what becomes of it.
#pragma once

#include "messages/membership.hpp"
#include "runtime/membership/plan.hpp"

#include <optional>

namespace quorate::membership {

/// Says what an operator's intent means as a proposal, and picks the learner that takes the place
/// of a member that is parked or removed.
proposal to_proposal(const reconfigure_request& request, const nodes_config& config,
                     const observations& seen);

/// What becomes of an intent now, by all of the controller's rules.
struct intent_decision {
  bool deferred = false;                  ///< A new leader can't judge it yet; see `unheard`.
  std::optional<reconfigure_reply> reply; ///< It is answered, and nothing is proposed.
  delta change; ///< The proposal, if the intent is neither held nor answered.
};
intent_decision evaluate_intent(const nodes_config& config, const observations& seen,
                                const reconfigure_request& request);

/// A leader that the change takes out hands over to this voter before it proposes it: the best of
/// those that stay. There is none if the leader stays, or nobody can take over. O(voters).
node_id successor(const nodes_config& config, const observations& seen, const delta& change);

lifecycle_event event_of(const intent& want) noexcept;

} // namespace quorate::membership
