// A node's numbers in the text format of Prometheus; docs/metrics.md lists them.
//
// Nothing is counted here: each page is made from a status, and from the table of nodes if it is
// known, so that what is shown belongs together.
//
// Thread safety: pure functions.
#pragma once

#include <quorate/health.hpp>
#include <quorate/internal/replica_health.hpp>
#include <quorate/status.hpp>

#include <array>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

namespace quorate::service {

/// The requests to one route of a JSON API that have got one status.
struct request_series {
  static constexpr std::array<double, 14> bounds_s{
    0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1,
    0.25,  0.5,    1,     2.5,  5,     10,   std::numeric_limits<double>::infinity()};

  std::string api{};
  std::string set{};
  std::string message{};
  int status = 0;
  std::array<std::uint64_t, bounds_s.size()> counts{}; ///< By duration; not cumulative.
  double total_s = 0;
};

/// What isn't in a status.
struct service_numbers {
  std::uint64_t leader_changes = 0; ///< Seen by looking at the status once a second.
  std::optional<double> certificate_expires_seconds; ///< From now; negative if it has.
  bool certificate_renewal_fails = false;
  replica_reports replicas;
  std::optional<health_findings> findings; ///< Unset if the node runs no health checks.
  std::optional<spare_counts> spares;      ///< The leader's counts.
  std::vector<request_series> requests{};
  std::uint64_t open_waits = 0;
};

/// `nodes` is null if nobody asked for the table, or nobody said what it is; then what follows from
/// it is left out. `status` is null if the node doesn't answer; then the page says so, and little
/// else.
std::string metrics_text(const node_status* status, const nodes_view* nodes,
                         const service_numbers& numbers);

/// Returns the metrics that a halted node serves if it can't authorize the request. They reveal no
/// more than `/livez`.
std::string halt_metrics_text();

} // namespace quorate::service
