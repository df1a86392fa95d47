// Turns a proposed membership change into a delta for the log. The delta is checked against the
// transition table, and computed only from the nodes that the proposal names.
#pragma once

#include "quorate/result.hpp"
#include "messages/bootstrap.hpp"
#include "messages/membership.hpp"
#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/observations.hpp"
#include "runtime/membership/policy_settings.hpp"

#include <optional>
#include <string>
#include <vector>

namespace quorate::membership {

/// A change requested by an operator, a node or the policy.
struct proposal {
  lifecycle_event event = lifecycle_event::admit;
  initiator initiated_by = initiator::policy;
  op_id op;
  std::string reason;
  bool force = false;
  /// For `give_up`: the learner is healthy and only yields its place, so no failure is recorded.
  bool yields_place = false;
  /// For `replace`: the replaced member becomes a learner, so `replaced_member_state` is ignored.
  bool keeps_log = false;
  /// The nodes that the event applies to. For `reconfigure`: the complete new member set.
  std::vector<node_id> target_nodes;
  /// The learners that become members in the same change, replacing `target_nodes`.
  std::vector<node_id> replacement_learners;
  replaced_fate replaced_member_state = replaced_fate::standby; ///< The state that a replaced
                                                                ///< member moves to.
  std::vector<register_request> registrations; ///< The nodes that register; with `re_register`,
                                               ///< exactly one.
  /// For an `update` event: the addresses, versions and labels that the nodes have reported.
  std::vector<node_news> updates;
  /// The new policy, for the events `set_target` and `set_policy`.
  std::optional<membership_policy> policy;
  /// The new automation pause, for the events `pause` and `resume`.
  std::optional<automation_pause> pause;
};

struct plan {
  bool is_noop = false; ///< The cluster is already in the requested state.
  delta change;
};

/// Returns the node state changes that the proposal would cause. Fails if a node is unknown,
/// removed or leaving. O(changed nodes + members).
result<std::vector<move>> moves_of(const nodes_config& config, const proposal& proposed);

/// Returns the operation that the log records for the proposal.
operation operation_of(const proposal& proposed);

/// Returns the delta for a proposal, or the error of the first guard that fails. O(moved +
/// members).
result<plan> make_plan(const nodes_config& config, const proposal& proposed,
                       const observations& observed);

/// Returns the delta that leaves the joint configuration.
delta make_leave_joint_delta(const nodes_config& config);

/// Returns the delta that bootstraps a cluster with one or several initial members. `forced` means
/// that an operator has declared the other initial nodes lost.
result<delta> make_bootstrap_delta(const cluster_identity& identity, const initial_member& self,
                                   const membership_policy& policy);
result<delta> make_bootstrap_delta(const cluster_identity& identity,
                                   const std::vector<initial_member>& members,
                                   const membership_policy& policy, bool forced);

} // namespace quorate::membership
