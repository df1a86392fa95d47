// Plans the changes that nodes request themselves: registration, re-registration after a disk loss,
// and updates of their rows.
#pragma once

#include "runtime/membership/plan.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::membership {

/// Plans rows for new nodes. Nodes that register together share one entry.
result<plan> plan_registrations(const nodes_config& config, const proposal& proposed);

/// The rows of nodes that register together, in one entry. No two have the same name or storage.
struct registration_batch {
  std::vector<node_record> rows;
  std::set<std::string> names;
  /// Maps each storage id in the batch to its node's name.
  std::map<storage_id, std::string> names_by_storage;
};

/// Adds the node's row to a batch of registrations, or returns why the node can't register in that
/// batch. O(log rows).
result<void> add_registration(const nodes_config& config, const register_request& request,
                              registration_batch& batch);

/// Plans the re-registration of a known node that returns with an empty disk. The old row is
/// removed or, for a member, marked as lost. The node gets a new id, and keeps its name and whether
/// it is parked.
result<plan> plan_re_registration(const nodes_config& config, const proposal& proposed,
                                  const observations& observed);

/// Plans one log entry that updates all nodes whose address, build version or labels have changed.
result<plan> plan_node_updates(const nodes_config& config, const proposal& proposed);

/// Returns whether the requested name has a row with different storage, and the cluster's feature
/// level allows re-registration.
bool is_reregistration(const nodes_config& config, const register_request& request);

/// Returns whether the node's report would change its row. O(members + learners).
bool is_row_outdated(const nodes_config& config, const node_record& row, const node_news& report);

/// Returns the row updated from the node's report, or `nullopt` if nothing changes or the report is
/// from an earlier incarnation.
std::optional<node_record> row_updated_from_report(const nodes_config& config,
                                                   const node_news& report);

/// Checks the guards of `update` for a single row. Doesn't check whether the feature level enables
/// `update`.
result<void> check_node_update(const nodes_config& config, const node_record& row);

} // namespace quorate::membership
