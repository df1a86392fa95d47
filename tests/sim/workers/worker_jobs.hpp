// The part of a simulated process that adds jobs to a queue and runs them with a
// `queues::queue_worker`. Its wall clock is slightly wrong.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/client/queues/queue_worker.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/workers/job_checks.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

namespace quorate::sim {

struct job_profile {
  /// The number of jobs that a worker runs at a time. If zero, the simulation has no job queue.
  std::size_t concurrency = 0;
  std::uint64_t enqueue_interval_ms_max = 0; ///< Maximum delay between adding two jobs.
  std::uint64_t job_duration_ms_max = 0;
  std::uint64_t job_timeout_ms = 0;
  std::uint32_t crashes_max = 1'000;
  /// The percentage of jobs that may run longer than a lease's TTL.
  std::uint64_t long_job_percent = 0;
  std::uint64_t job_failure_percent = 0;
  std::uint64_t lost_reply_percent = 0; ///< The percentage of store replies that are lost.
  /// The percentage of job results that the cluster refuses permanently.
  std::uint64_t refused_result_percent = 0;
  std::size_t burst_job_count = 0; ///< Size of a one-time burst of jobs from each process.
  bool uses_max_length_names = false;
  /// If true, some job values and results have the maximum size, and some results exceed it.
  bool has_large_values = false;
  /// The percentage of handlers that return writes, and of jobs that have their own timeout.
  std::uint64_t writing_job_percent = 0;
  std::uint64_t own_timeout_percent = 0;
};

class worker_jobs {
public:
  /// The worker's interface to its process.
  struct host {
    std::string name;
    /// Runs the action when the process isn't paused, and never if the process has died.
    std::function<void(std::function<void()>)> run_when_active;
    std::function<void(sharding::request, std::function<void(sharding::store_response)>)> submit;
  };

  worker_jobs(world& in, base::random rng, const job_profile& profile, job_checks& checks,
              host owner);

  void begin();
  /// Adds no more jobs, and removes the schedule.
  void quiesce() noexcept {
    quiescing_ = true;
    profile_.long_job_percent = profile_.lost_reply_percent = 0;
  }
  /// Adds a job that occupies its worker for a long time, and soon after it a short job.
  void add_blocking_job();

  queues::queue_worker& queue() noexcept {
    return queue_worker_;
  }
  /// Performs the queue worker's pending effects. Returns whether a request was sent.
  bool run_once(lease_id lease);
  /// Checks that the worker does not idle while a job is ready. Valid only in a healed cluster.
  void require_no_idle_with_ready_job();

private:
  void schedule_next_enqueue();
  void add_job(const std::string& kind);
  void create_or_remove_schedule();
  void submit_txn(kv::txn_block block);
  void send(queues::queue_worker::request_id id, sharding::request request);
  void run_job(const queues::queue_worker::started_job& started);
  result<std::string> random_job_outcome(revision token);
  kv::txn random_job_writes(const kv::job_claim& claim, result<std::string>& outcome);
  std::uint64_t now_ms() const {
    return world_.now() / 1'000;
  }

  world& world_;
  base::random rng_;
  job_profile profile_;
  job_checks& job_checks_;
  host host_;
  const queues::queue_keys keys_{queue_name};
  queues::queue_worker queue_worker_;
  std::uint64_t wall_clock_offset_ms_;
  bool quiescing_ = false;
  std::size_t large_jobs_left_ = 1;
  std::size_t large_results_left_ = 2;
  std::set<std::string> refused_results_; ///< The encoded results of permanently refused polls.
  std::optional<std::uint64_t> idle_since_ms_;
  std::set<std::pair<revision, std::string>> unreported_attempts_;
};

} // namespace quorate::sim
