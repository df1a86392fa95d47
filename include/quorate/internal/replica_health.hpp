// The health of nodes, and the verdict on their cluster. The command, the dashboard, the readiness
// probe and the metrics only render these results.
//
// Thread safety: plain values, and pure functions.
#pragma once

#include <quorate/export.hpp>
#include <quorate/health.hpp>
#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

// -- one node -------------------------------------------------------------------------------------

/// A node's most serious problem.
enum class node_health : std::uint8_t {
  ok,
  unknown,  ///< The node wasn't queried.
  lost,     ///< The node's disk is lost.
  silent,   ///< The node doesn't respond, or doesn't store the leader's entries.
  mistaken, ///< Another node, or a node with an empty disk, responds at the address.
  halted,
  disk_hangs,
  loading,
  diverged,
  disk_slow,
  lagging,
  disk_low,
  disk_none,
  memory_low,
};

/// Returns the name of the enumerator, or "-" for `unknown`.
QUORATE_EXPORT std::string_view to_string(node_health health) noexcept;

/// Returns the health that the node's own status shows.
QUORATE_EXPORT node_health health_of(const node_status& status) noexcept;
/// Returns a sentence about `health_of(status)`, or an empty string for `ok`.
QUORATE_EXPORT std::string describe_health(const node_status& status);

// -- members and learners -------------------------------------------------------------------------

/// Limits the connections of one health check.
inline constexpr std::size_t queried_replicas_max = 32;

struct replica_reports {
  std::map<node_id, result<node_status>> statuses; ///< The replies of the queried nodes.
  std::optional<health_report> probe; ///< The members that have stored the leader's test entry.
};

QUORATE_EXPORT node_health health_of(const node_row& row, const replica_reports& reports);

/// Returns the number of committed entries that the node hasn't applied, if that is known.
QUORATE_EXPORT std::optional<std::uint64_t> lag_of(node_id node, const nodes_view& view,
                                                   const replica_reports& reports);

/// Returns the certificates of the queried nodes. Omits a node that doesn't respond, because
/// `assess_replicas` reports that node.
QUORATE_EXPORT std::vector<node_certificates> certificates_of_replicas(
  const nodes_view& view, const replica_reports& reports);

struct cluster_health {
  std::uint32_t members = 0;
  std::uint32_t members_live = 0;
  /// The number of further members that may fail. Negative if there is no quorum.
  std::int64_t tolerates = 0;
  std::vector<node_id> members_down;
  std::uint16_t feature_level = 0;   ///< The lowest level of the members and learners.
  std::uint64_t term = 0;            ///< The highest reported term, or 0.
  std::vector<std::string> reasons;  ///< Why the cluster is degraded; empty if it isn't.
  std::vector<std::string> warnings; ///< Conditions that are harmless now, but probably unintended.
  std::string silent_spare; ///< The warning about a spare that doesn't respond, if there is one.
  /// The zones whose failure would now lose the quorum. Unset unless every voter has a zone.
  std::optional<std::vector<std::string>> critical_zones;
};

/// `view` must list all members and learners. `plan` is the controller's summary, which explains a
/// wrong number of members.
QUORATE_EXPORT cluster_health assess_replicas(const nodes_view& view,
                                              const replica_reports& reports,
                                              std::string_view plan = {});

// -- the verdict ----------------------------------------------------------------------------------

enum class health_level : std::uint8_t {
  good,
  warn, ///< Something is at risk, needs attention, or can't be checked.
  bad,  ///< Work has stopped.
};

QUORATE_EXPORT std::string_view to_string(health_level level) noexcept;

struct health_verdict {
  health_level level = health_level::good;
  std::string message; ///< Describes the most serious problem.
};

QUORATE_EXPORT health_verdict verdict_of(const cluster_health& replicas,
                                         const health_findings& findings);

/// Returns the verdict as one node sees the cluster, which includes that node's own problems.
/// `replicas` is unset without a current report from the leader.
QUORATE_EXPORT health_verdict verdict_at(const node_status& local, const error& waits_for,
                                         const std::optional<cluster_health>& replicas,
                                         const health_findings& findings);

/// Returns the node's own problem, or else what it waits for, or else an empty string.
QUORATE_EXPORT std::string describe_local_problem(const node_status& local, const error& waits_for);

} // namespace quorate
