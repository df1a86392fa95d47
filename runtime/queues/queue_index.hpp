// The leader's index of one queue: which jobs are ready, delayed or claimed. It is derived from the
// store alone, and holds names but no values.
//
// Thread safety: not thread-safe. Complexity: O(log jobs) per changed key.
#pragma once

#include "messages/queue.hpp"
#include "runtime/kv/history.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::queues {

class queue_index {
public:
  /// The (fencing token, job name) pairs of one lease's claims, ordered by token. The names are
  /// views into the index.
  using claim_set = std::set<std::pair<revision, std::string_view>>;

  struct claim {
    lease_id lease{};
    revision token{};
    std::uint64_t since_ms = 0; ///< The Unix time at which this leader has seen the claim.
  };

  queue_index() = default;
  // Not copyable, because the ordered sets hold pointers into the maps.
  queue_index(const queue_index&) = delete;
  queue_index& operator=(const queue_index&) = delete;
  queue_index(queue_index&&) = default;
  queue_index& operator=(queue_index&&) = default;
  ~queue_index() = default;

  // -- changes of the store; `now` is empty for an erased key -------------------------------------

  void on_job_changed(const std::string& name, const kv::key_version& now, std::uint64_t wall_ms);
  void on_claim_changed(const std::string& name, const kv::key_version& now, std::uint64_t wall_ms);
  void on_failed_job_changed(const std::string& name, const kv::key_version& now);

  // -- dispatching --------------------------------------------------------------------------------

  /// Moves up to `count_max` delayed jobs that are now due to the ready set. Returns their number.
  std::size_t make_due_jobs_ready(std::uint64_t wall_ms, std::size_t count_max);
  bool is_delayed_job_due(std::uint64_t wall_ms) const noexcept;

  /// Returns the name of the oldest ready job with the highest priority, or null if no job is
  /// ready.
  const std::string* next_ready_job() const noexcept;

  /// Moves a ready job that no worker may start out of the way of the other ready jobs, until the
  /// job changes.
  void postpone_job(const std::string& name);
  /// Like `next_ready_job`, for the postponed jobs.
  const std::string* next_postponed_job() const noexcept;

  /// Reserves a job while an unapplied log entry changes it, or lifts the reservation. A reserved
  /// job is not dispatched. Unknown names are ignored.
  void set_job_reserved(const std::string& name, bool is_reserved, std::uint64_t wall_ms);

  // -- observers ----------------------------------------------------------------------------------

  const claim_set& claims_of(lease_id lease) const;
  /// Returns the claim of a running job, or null.
  const claim* find_claim(const std::string& name) const;
  const std::map<std::string, claim, std::less<>>& claims() const noexcept {
    return claims_;
  }
  std::size_t claim_count() const noexcept {
    return claims_.size();
  }
  /// Returns the number of the lease's claims with a higher fencing token than `token`.
  std::size_t count_claims_after(lease_id lease, revision token) const;
  /// Sorts jobs as `next_ready_job` would return them. The jobs must exist.
  void sort_by_start_order(std::vector<kv::assigned_job>& assigned) const;
  bool has_claim(const kv::job_claim& reported_claim, lease_id lease) const;
  /// Whether a job of the schedule is waiting or running.
  bool has_job_from_schedule(const std::string& schedule) const;
  bool empty() const noexcept {
    return jobs_.empty() && claims_.empty() && failed_job_names_.empty();
  }
  /// Fills in the counts of jobs and the age of the oldest ready job.
  void summarize(kv::queue_summary& summary, std::uint64_t wall_ms) const;
  /// An estimate of the index's memory.
  std::uint64_t memory_bytes() const noexcept;

private:
  enum class job_state : std::uint8_t { not_queued, ready, postponed, delayed };
  struct job {
    revision create_revision{};
    /// The job's earliest start time or, for a job without a delay, the time when this leader first
    /// saw it.
    std::uint64_t due_ms = 0;
    std::int32_t priority = 0;
    std::uint8_t position = 0;
    job_state state = job_state::not_queued;
    /// True if the job has an earliest start time, which `due_ms` then holds.
    bool has_delay = false;
    bool is_reserved = false;
  };
  using job_map = std::map<std::string, job, std::less<>>;
  using entry = job_map::value_type;
  struct by_priority {
    bool operator()(const entry* a, const entry* b) const noexcept;
  };
  struct by_due_time {
    bool operator()(const entry* a, const entry* b) const noexcept;
  };

  void enqueue_job(entry& listed, std::uint64_t wall_ms);
  void dequeue_job(entry& listed);
  void check_invariants();

  job_map jobs_;
  std::set<entry*, by_priority> ready_jobs_;
  std::set<entry*, by_priority> postponed_jobs_;
  std::set<entry*, by_due_time> delayed_jobs_;
  /// The number of ready jobs for each due time in seconds. The first entry gives the age of the
  /// oldest ready job.
  std::map<std::uint64_t, std::size_t> ready_count_by_second_;
  std::map<std::string, claim, std::less<>> claims_;
  std::map<lease_id, claim_set> claims_by_lease_;
  std::set<std::string> failed_job_names_;
  /// The total size of the names in `jobs_` and `failed_job_names_`.
  std::uint64_t total_name_bytes_ = 0;
};

} // namespace quorate::queues
