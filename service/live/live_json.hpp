// Builds the JSON state of the live dashboard (docs/schemas/http-live.json).
#pragma once

#include "service/health_monitor.hpp"
#include "service/json.hpp"
#include "service/live/cluster_overview.hpp"

#include <quorate/node_diagnostics.hpp>
#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::service {

struct dashboard_inputs {
  const node_status* node = nullptr;         ///< Required.
  const cluster_overview* cluster = nullptr; ///< Null until the leader has replied.
  error wait_reason;
  std::chrono::milliseconds time_since_leader_change{0}; ///< How long this node has known the
                                                         ///< leader.
  /// Seconds until the node's certificate expires.
  std::optional<std::int64_t> certificate_remaining_s;
  std::map<node_id, std::string> dashboard_addresses; ///< The known dashboard addresses of other
                                                      ///< nodes.
  std::chrono::milliseconds overview_age{0};
  /// The members as this node sees them. Available even without a leader.
  std::vector<member_contact> members;
  std::string version;
  const health_sample* health = nullptr; ///< Null if the node has no health checks.
  std::int64_t now_s = 0;                ///< Unix time.
};

/// Returns whether the cluster overview from the leader is missing or outdated. If so, the
/// dashboard shows member health as this node sees it.
bool is_overview_stale(const dashboard_inputs& inputs);

/// Returns the dashboard's state as JSON. Node names aren't HTML-escaped, because the dashboard
/// inserts them as text.
json dashboard_state_json(const dashboard_inputs& inputs);

} // namespace quorate::service
