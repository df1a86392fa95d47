// Collects the facts for `assess_health`, for the metrics and the dashboard. Nothing is collected
// unless one of them is requested.
#pragma once

#include "service/sampler.hpp"

#include <quorate/health.hpp>
#include <quorate/internal/replica_health.hpp>
#include <quorate/service/sources.hpp>

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace quorate::service {

struct health_sample {
  health_findings findings;
  std::vector<node_certificates> certificates; ///< Of this node, the members and the learners.
  std::map<node_id, result<node_status>> statuses{}; ///< One for each member and learner.

  /// Combines `statuses`, which may be seconds old, with a newer local status and probe.
  replica_reports reports_with(const node_status& local, std::optional<health_report> probe) const;
};

/// Thread safety: all methods may be called from any thread, except the destructor.
class health_monitor {
public:
  using sample = std::shared_ptr<const health_sample>;

  /// `sources` must have `members` and `store`, and outlive the monitor. Samples are reused for
  /// `age_max`. `timeout` is the time that the cluster has for its replies.
  health_monitor(const service_sources& sources, std::chrono::milliseconds age_max,
                 std::chrono::milliseconds timeout);

  /// Waits for a current sample, for up to `timeout` plus `health_confirmation_time`. `local` is
  /// this node's status. Never returns null: what isn't known in time is reported as unknown.
  sample current(const node_status& local);
  /// Like `current`, but returns the previous sample if a new one takes more than a moment.
  sample recent(const node_status& local);

private:
  sample get(const node_status& local, std::chrono::milliseconds wait,
             std::chrono::milliseconds fallback_age_max);
  health_sample collect();

  const service_sources& sources_;
  const std::chrono::milliseconds age_max_;
  const std::chrono::milliseconds timeout_;
  std::mutex mutex_; ///< Guards `local_`.
  node_status local_;
  application_facts previous_;     ///< Used only by the sampler's thread.
  sampler<health_sample> sampler_; ///< Declared last, because its thread uses all other members.
};

} // namespace quorate::service
