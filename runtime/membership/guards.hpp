// Evaluates the guards (preconditions) of the membership transition table.
#pragma once

#include "quorate/result.hpp"
#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/observations.hpp"
#include "runtime/membership/transitions.hpp"

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::membership {

/// Indexes the node rows of one change by id, name and storage id. Thousands of nodes may register
/// in one change, and each is checked for conflicts with all others.
struct node_row_index {
  explicit node_row_index(const std::vector<node_record>& all);

  std::map<node_id, const node_record*> by_id;
  std::multimap<std::string_view, const node_record*> by_name;
  std::multimap<storage_id, const node_record*> by_storage_id;
};

/// The inputs to a guard.
struct guard_context {
  const nodes_config* config = nullptr;
  const std::vector<move>* moves = nullptr;
  const operation* op = nullptr;
  std::set<node_id> members_after;
  std::set<node_id> learners_after;
  /// The node rows that the change writes. May be null if the change only moves nodes between
  /// lifecycle positions.
  const std::vector<node_record>* new_rows = nullptr;
  /// The proposed policy; set for `set_target`, `set_policy` and `provision`.
  const membership_policy* new_policy = nullptr;
  /// The proposed pause; set for `pause` and `resume`.
  const automation_pause* new_pause = nullptr;
  /// The leader's liveness observations. If null, guards that need them are skipped.
  const observations* leader_observations = nullptr;
  const register_request* request = nullptr; ///< The node's registration request, if any.
  transition_table_view table = active_transition_table(); ///< Tests substitute other tables.
  /// An index of `new_rows`; null if there are only a few rows.
  const node_row_index* new_rows_index = nullptr;
};

/// Builds a context with the members and learners that result from `moves`. The arguments must
/// outlive the context.
guard_context make_guard_context(const nodes_config& config, const std::vector<move>& moves,
                                 const operation& op);

/// The transition rule that permits a node's state change, or the error code if no enabled rule
/// permits it.
struct rule_match {
  const transition_rule* rule = nullptr;
  errc refusal = errc::none;
};
rule_match find_transition_rule(const move& subject, const guard_context& context);

/// Returns whether the precondition `g` holds for the node state change `subject`.
bool guard_holds(guard g, const move& subject, const guard_context& context);

bool contains(const std::vector<node_id>& ids, node_id id);

/// Checks that each move has a rule for this initiator and that all its guards hold. The error
/// names the node's position, the requested transition, and the legal transitions.
result<void> check_moves(const guard_context& context);

/// Computes the members and learners after the moves. O(members + learners + moves).
void compute_members_and_learners(const nodes_config& config, const std::vector<move>& moves,
                                  std::set<node_id>& members, std::set<node_id>& learners);

} // namespace quorate::membership
