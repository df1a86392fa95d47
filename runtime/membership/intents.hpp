// Converts operators' intents to proposals and evaluates them.
#pragma once

#include "messages/membership.hpp"
#include "runtime/membership/plan.hpp"

#include <optional>

namespace quorate::membership {

/// Converts an intent to a proposal, and picks a learner to replace a member that is parked or
/// removed.
proposal to_proposal(const reconfigure_request& request, const nodes_config& config,
                     const observations& observed);

/// The controller's decision on an intent.
struct intent_decision {
  bool deferred = false;                  ///< A new leader can't evaluate the intent yet; see
                                          ///< `uncontacted_replicas`.
  std::optional<reconfigure_reply> reply; ///< If set, the reply to send; nothing is proposed.
  delta change; ///< The change to propose, unless `deferred` or `reply` is set.
  /// `change` only prepares the intent, which stays queued and is evaluated again afterwards.
  bool is_preparation = false;
};
intent_decision evaluate_intent(const nodes_config& config, const observations& observed,
                                const reconfigure_request& request);

/// Returns the most up-to-date remaining voter, to which a leader transfers leadership before a
/// change that removes it. Returns zero if the leader stays or no voter can take over. O(voters).
node_id pick_next_leader(const nodes_config& config, const observations& observed,
                         const delta& change);

lifecycle_event event_of(const intent& requested) noexcept;

} // namespace quorate::membership
