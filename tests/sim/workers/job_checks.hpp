// Checks the guarantees of the simulated job queue against the log and the jobs that handlers
// receive.
//
// Thread safety: not thread-safe. Errors: a failed check throws `violation`.
#pragma once

#include "runtime/client/queues/queue_worker.hpp"
#include "tests/sim/models/ledger.hpp"
#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/workers/queue_checker.hpp"

#include <cstddef>
#include <map>
#include <set>
#include <string>

namespace quorate::sim {

inline constexpr const char* queue_name = "jobs";
inline constexpr const char* schedule_name = "tick";

class job_checks {
public:
  job_checks(const ledger& log, coverage& situations) : log_(log), coverage_(situations) {
    // nop
  }

  /// Returns a unique job name that starts with `kind`.
  std::string next_job_name(const std::string& kind) {
    return kind + std::to_string(++job_name_counter_);
  }
  /// Returns the value of a job, which is derived from its name. Names that start with `large` get
  /// a value of the maximum size.
  static std::string job_value_for_name(const std::string& name);

  void on_job_started(const std::string& process, const kv::assigned_job& job);
  /// Checks that the store agrees with a worker's report.
  void on_attempt_ended(const queues::queue_worker::ended_attempt& ended);
  /// Returns whether a waiting job has crashed so often that it may leave slots unused.
  bool has_isolated_job(std::uint32_t crashes_max) const;
  /// Checks the newly committed events.
  void check_new_events();
  /// Fails if a job has been ready for too long while this worker was idle. Call only after fault
  /// injection has ended and the cluster has recovered.
  void require_no_ready_job(const std::string& process, std::uint64_t idle_since_ms,
                            std::uint64_t now_ms);
  /// Counts the queue's keys that must eventually disappear, which excludes the completed jobs that
  /// have a lease.
  std::size_t count_unfinished_keys() const;

private:
  void check_postponement(const queues::queue_worker::ended_attempt& ended) const;

  const ledger& log_;
  coverage& coverage_;
  queue_checker queue_history_checker_;
  std::size_t checked_event_count_ = 0; ///< Number of store events checked so far.
  std::size_t job_name_counter_ = 0;
  /// The tokens under which each job has started.
  std::map<std::string, std::set<revision>> fencing_tokens_by_job_;
  /// For each job name and mod revision, the time when `require_no_ready_job` first saw the job
  /// ready.
  std::map<std::pair<std::string, revision>, std::uint64_t> ready_since_ms_;
};

} // namespace quorate::sim
