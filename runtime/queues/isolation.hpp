// Separates the jobs that may have crashed a worker, so that only the guilty job is dead-lettered.
//
// A crash counts for every job of the worker. One crash is usually no job's fault. From its second
// crash on, a job is a *suspect*, and shares a worker with ever fewer other suspects. A job that is
// one crash away from the failed list runs alone.
//
// Thread safety: values, and functions without shared state. Complexity: O(1).
#pragma once

#include "messages/queue.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace quorate::queues {

/// How long a worker may stay without new jobs so that a job can run alone on it. The job then
/// starts beside the worker's remaining jobs, which could otherwise stall the queue for hours.
inline constexpr std::uint64_t isolation_wait_ms_max = 60'000;

constexpr bool is_suspect(std::uint32_t crashes) noexcept {
  return crashes >= 2;
}

constexpr bool must_run_alone(std::uint32_t crashes, const kv::retry_policy& policy) noexcept {
  return crashes != 0 && crashes >= policy.crashes_max - 1;
}

/// The jobs that one worker runs.
struct worker_load {
  std::size_t job_count = 0;
  std::size_t suspect_count = 0;
  std::uint32_t most_crashes = 0; ///< The highest crash count of a job.

  void add(std::uint32_t crashes, std::size_t jobs = 1) noexcept {
    job_count += jobs;
    suspect_count += is_suspect(crashes) ? jobs : 0;
    most_crashes = std::max(most_crashes, crashes);
  }

  bool accepts_jobs(const kv::retry_policy& policy) const noexcept {
    return !must_run_alone(most_crashes, policy);
  }

  /// Returns whether a job with that many crashes may start on the worker, which has `slots` slots.
  bool accepts(std::uint32_t crashes, const kv::retry_policy& policy,
               std::size_t slots) const noexcept {
    if (must_run_alone(crashes, policy))
      return job_count == 0;
    if (!is_suspect(crashes) || suspect_count == 0)
      return true;
    // Each crash divides the number of suspects on a worker by four.
    constexpr std::uint32_t divisions_max = 15;
    return suspect_count < slots
           >> 2 * std::min(std::max(crashes, most_crashes) - 1, divisions_max);
  }
};

} // namespace quorate::queues
