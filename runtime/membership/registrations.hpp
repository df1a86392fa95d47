// What nodes ask for by themselves: to be registered, to be taken back after their disk was lost,
// and that what their rows say of them be so.
#pragma once

#include "runtime/membership/plan.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::membership {

/// Plans rows for nodes that nobody knows. Those that register together share one entry.
result<plan> plan_registrations(const nodes_config& config, const proposal& proposed);

/// The rows of nodes that register together, in one entry. No two have the same name or storage.
struct new_nodes {
  std::vector<node_record> rows;
  std::set<std::string> names;
  std::map<storage_id, std::string> storages; ///< The names under which these storages register.
};

/// Appends the node's row to those that register before it in the same entry, or says why it can't
/// register together with them. O(log rows).
result<void> add_registration(const nodes_config& config, const register_request& request,
                              new_nodes& batch);

/// Plans the return of a node whose name is known with another storage. The old row goes, or is
/// lost if it is a member's; the new id takes over the name, and stays parked if the old one was.
result<plan> plan_re_registration(const nodes_config& config, const proposal& proposed,
                                  const observations& seen);

/// Plans one entry for all nodes that have moved or run another build.
result<plan> plan_update(const nodes_config& config, const proposal& proposed);

/// Whether a name is asked for that has a row with another storage, in a cluster that lets it be
/// taken over.
bool is_reregistration(const nodes_config& config, const register_request& request);

/// Whether the row isn't as the node's word would make it. O(members + learners).
bool is_row_outdated(const nodes_config& config, const node_record& row, const node_news& report);

/// The row as the node's word makes it. There is none if nothing that it says is news, or if it
/// says it of an earlier life.
std::optional<node_record> updated_row(const nodes_config& config, const node_news& report);

/// Why such a row isn't written whatever others say: a guard of `update` fails. Whether `update`
/// is open isn't asked.
result<void> check_update(const nodes_config& config, const node_record& row);

} // namespace quorate::membership
