// The metrics by which dashboards and alarms for etcd watch a member, under etcd's names.
//
// Thread safety: a function without state; it reads /proc.
#pragma once

#include "etcd/grpc/call_counts.hpp"

#include <quorate/status.hpp>

#include <cstdint>
#include <string>

namespace quorate::etcd {

/// What the endpoint has counted itself.
struct endpoint_stats {
  const rpc_counts& calls;
  std::uint64_t pending_calls = 0;
  std::uint64_t leader_changes = 0;
  std::uint64_t health_successes = 0;
  std::uint64_t health_failures = 0;
};

/// In the text form of Prometheus.
std::string metrics_text(const node_status& node, const endpoint_stats& endpoint);

} // namespace quorate::etcd
