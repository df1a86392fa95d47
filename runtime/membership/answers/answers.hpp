// What a leader answers: to a node's heartbeat its view, with a refusal if the node believes what
// isn't so; to questions, rows of the nodes table page by page, how the members are, committed
// transitions, and what it has refused itself.
//
// Thread safety: none.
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

/// The leader judges by its own applied record, never by what the node says of itself. Takes
/// O(members + log rows).
join_reply make_join_reply(const nodes_config& config, const join_request& request, node_id leader);

/// An outsider has to know the version, the members and its own row.
view make_view(const nodes_config& config, node_id for_node, node_id leader);

/// One page of the rows that are wanted. Too many names and ids are refused as `invalid_argument`.
/// It takes O(rows), because those that are gone don't count as waiting.
result<nodes_page> page_of(const nodes_config& config, const observations& seen,
                           const nodes_filter& filter);

/// Makes the same page of a whole table, which is what builds before feature level 3 send. O(rows).
nodes_page page_of(nodes_view whole, const nodes_filter& filter);

/// Tells who of the members and learners has the entry. O(members + learners).
health_report health_of(const nodes_config& config, node_id leader, const log_seen& log);

/// Keeps the newest refusals of one leadership, `limits::refusals_kept_max` at most, and counts
/// all.
class refusal_ring {
public:
  /// A refusal that differs from the newest only in its time is counted there. O(1).
  void add(refusal_record record);
  /// Finds the newest of an op id; null if none is kept. O(records).
  const refusal_record* find(const op_id& op) const;
  const refusal_log& log() const noexcept {
    return log_;
  }

private:
  refusal_log log_;
};

/// The refusal as embedders and the history see it.
refusal_record record_of(const refused& refusal);

/// The transitions that are wanted, oldest first. O(history).
std::vector<transition> select_history(const nodes_config& config, const history_filter& filter);

/// The reply of somebody who can't answer the question.
ops::question_reply reject_query(const ops::question& query, error reason);

} // namespace quorate::membership
