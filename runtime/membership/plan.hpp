// From what somebody wants to the delta that would do it: checked against the table, computed from
// named nodes only.
#pragma once

#include "quorate/result.hpp"
#include "messages/founding.hpp"
#include "messages/membership.hpp"
#include "runtime/membership/knobs.hpp"
#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/observations.hpp"

#include <optional>
#include <string>
#include <vector>

namespace quorate::membership {

/// A wanted change, whether an operator, a node or the policy wants it.
struct proposal {
  lifecycle_event event = lifecycle_event::admit;
  initiator initiated_by = initiator::policy;
  op_id op;
  std::string reason;
  bool force = false;
  /// The nodes that the event is about. With `reconfigure`: all members to be.
  std::vector<node_id> subjects;
  /// Learners that become members in the same change, in place of the subjects.
  std::vector<node_id> incoming;
  replaced_fate fate = replaced_fate::standby; ///< What becomes of a replaced member.
  std::vector<register_request> registrations; ///< The nodes that register; with `re_register`,
                                               ///< exactly one.
  std::vector<node_news> updates;          ///< What nodes say of themselves, for the new rows of an
                                           ///< `update`.
  std::optional<membership_policy> policy; ///< The new policy of `set_target` and `set_policy`.
  std::optional<automation_pause> pause;   ///< The new pause of `pause` and `resume`.
};

struct plan {
  bool is_noop = false; ///< The cluster is already as wanted, so there is nothing to be done.
  delta change;
};

/// The moves that a proposal about known nodes stands for, or why the table can't judge it at all.
/// O(moved + members).
result<std::vector<move>> moves_of(const nodes_config& config, const proposal& proposed);

/// The proposal as the log would remember it.
operation operation_of(const proposal& proposed);

/// The delta for a proposal, or the refusal of the first guard that fails. O(moved + members).
result<plan> make_plan(const nodes_config& config, const proposal& proposed,
                       const observations& seen);

/// The delta that leaves a joint change.
delta make_leave(const nodes_config& config);

/// The delta that founds a cluster: on one node, or on several that are all members from the
/// beginning. `forced`: an operator has said that others, which were to found it, too, are gone.
result<delta> make_provision(const cluster_identity& identity, const initial_member& self,
                             const membership_policy& policy);
result<delta> make_provision(const cluster_identity& identity,
                             const std::vector<initial_member>& members,
                             const membership_policy& policy, bool forced);

} // namespace quorate::membership
