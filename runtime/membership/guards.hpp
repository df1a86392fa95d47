// The guards of the transition table as code: one predicate each.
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

/// Finds rows of a change: thousands may register together, and each is checked against all.
struct row_index {
  explicit row_index(const std::vector<node_record>& all);

  std::map<node_id, const node_record*> ids;
  std::multimap<std::string_view, const node_record*> names;
  std::multimap<storage_id, const node_record*> storages;
};

/// The facts by which a guard judges.
struct guard_context {
  const nodes_config* config = nullptr;
  const std::vector<move>* moves = nullptr;
  const operation* op = nullptr;
  std::set<node_id> members_after;
  std::set<node_id> learners_after;
  const std::vector<node_record>* new_rows = nullptr; ///< Rows as the change writes them, if it
                                                      ///< writes more than places.
  const membership_policy* new_policy = nullptr;      ///< The policy to be; set with `set_target`,
                                                      ///< `set_policy` and `provision`.
  const automation_pause* new_pause = nullptr; ///< The pause to be; set with `pause` and `resume`.
  const observations* observed = nullptr;      ///< If it is null, only structural guards are asked.
  const register_request* request = nullptr;   ///< What a node says of itself when it registers.
  table_view table = active_table();           ///< The tests ask others, too.
  const row_index* index = nullptr;            ///< An index of `new_rows`, if they are many.
};

/// Works out the sets that the moves lead to. The context refers to all arguments.
guard_context context_of(const nodes_config& config, const std::vector<move>& moves,
                         const operation& op);

/// The row of the table that is about this move, or the refusal because there is none that is open.
struct rule_match {
  const transition_rule* rule = nullptr;
  errc refusal = errc::none;
};
rule_match match_rule(const move& subject, const guard_context& context);

/// Whether the guard holds for this move.
bool holds(guard g, const move& subject, const guard_context& context);

bool contains(const std::vector<node_id>& ids, node_id id);

/// Checks every move against the table: its row exists, for this initiator, and all guards hold.
/// The error names the node's place, what was asked, and what would be legal.
result<void> check_moves(const guard_context& context);

/// The members (first) and learners after the moves. O(members + learners + moves).
void resulting_sets(const nodes_config& config, const std::vector<move>& moves,
                    std::set<node_id>& members, std::set<node_id>& learners);

} // namespace quorate::membership
