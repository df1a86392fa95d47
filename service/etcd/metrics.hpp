// Exports metrics under etcd's names, for existing dashboards and alerts.
//
// Thread safety: stateless; reads /proc.
#pragma once

#include "service/etcd/grpc/rpc_counts.hpp"

#include <quorate/status.hpp>

#include <cstdint>
#include <string>

namespace quorate::etcd {

/// Statistics that the etcd endpoint collects itself. All other metrics come from the node's
/// status.
struct endpoint_stats {
  const rpc_counts& rpc_counters;
  std::uint64_t pending_rpc_count = 0;
  std::uint64_t leader_changes = 0;
  std::uint64_t health_successes = 0;
  std::uint64_t health_failures = 0;
};

/// Returns the metrics in the Prometheus text format.
std::string metrics_text(const node_status& node, const endpoint_stats& endpoint);

} // namespace quorate::etcd
