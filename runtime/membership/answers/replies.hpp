// Builds the leader's replies to node heartbeats and to operator queries. A heartbeat reply holds
// the node's view of the cluster, and a refusal if the node's state is outdated. Query replies hold
// pages of the nodes table, member health, committed transitions, or this leader's refusals.
//
// Thread safety: not thread-safe.
#pragma once

#include "quorate/history.hpp"
#include "quorate/result.hpp"
#include "quorate/status.hpp"
#include "messages/controller.hpp"
#include "messages/membership.hpp"
#include "messages/ops.hpp"
#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/observations.hpp"

#include <vector>

namespace quorate::membership {

/// Builds the reply to a node's heartbeat. The reply reflects the node's row in the leader's
/// applied config, not the state that the node claims. O(members + log rows).
join_reply make_join_reply(const nodes_config& config, const join_request& request, node_id leader);

/// Returns the cluster view for a node that is neither voter nor learner: the config version, the
/// members and the node's own row.
view make_outsider_view(const nodes_config& config, node_id for_node, node_id leader);

/// Returns one page of the rows that match `filter`, or `invalid_argument` if the filter has too
/// many names and ids. O(rows), because counting the waiting nodes requires a liveness check for
/// each.
result<nodes_page> make_nodes_page(const nodes_config& config, const observations& observed,
                                   const nodes_filter& filter);

/// Reports which members and learners have stored the probe entry. O(members + learners).
health_report make_health_report(const nodes_config& config, node_id leader, const log_seen& log);

/// Retains the newest `limits::refusals_retained_max` refusals of one leadership, and counts all
/// refusals.
class recent_refusals {
public:
  /// Adds a refusal. A repeat of the newest record only updates that record and its count. O(1).
  void add(refusal_record record);
  /// Returns the newest retained refusal with this op id, or null. O(records).
  const refusal_record* find(const op_id& op) const;
  const refusal_log& log() const noexcept {
    return log_;
  }

private:
  refusal_log log_;
};

/// Converts a refusal to the record in the public API and the history.
refusal_record to_refusal_record(const refused& refusal);

/// Returns the transitions that match `filter`, oldest first. O(history).
std::vector<transition> select_history(const nodes_config& config, const history_filter& filter);

/// Returns a reply of the query's type that carries only `reason`.
ops::question_reply reject_query(const ops::question& query, error reason);

} // namespace quorate::membership
