// The JSON that the live page gets (docs/schemas/http-live.json).
#pragma once

#include "service/json.hpp"
#include "service/live/cluster_overview.hpp"

#include <quorate/node_troubles.hpp>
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
  const cluster_overview* cluster = nullptr; ///< Null until the leader has answered.
  error waits_for;
  std::chrono::milliseconds leader_age{0};             ///< How long this node has known the leader.
  std::optional<std::int64_t> certificate_remaining_s; ///< Seconds until it expires.
  std::map<node_id, std::string> pages; ///< Addresses of other nodes' pages, as far as known.
  std::chrono::milliseconds cluster_age{0};
  std::vector<member_contact> members; ///< The node's local view, which needs no leader.
  std::string version;
};

/// Returns whether the leader's report is missing or outdated. Its health data is then replaced by
/// the node's local view.
bool is_stale(const dashboard_inputs& inputs);

/// Nodes' names aren't escaped: the page shows them as text.
json live_json(const dashboard_inputs& inputs);

} // namespace quorate::service
