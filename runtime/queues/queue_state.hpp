// The state that the leader derives from one queue's keys, and the resulting maintenance writes:
// schedule occurrences, crash counts, replies, and the expiry of failed and completed jobs.
//
// Thread safety: not thread-safe. Complexity: O(log jobs) per changed key or written block.
#pragma once

#include "runtime/queues/agenda.hpp"
#include "runtime/queues/dispatch_entry.hpp"
#include "runtime/queues/job_replies.hpp"
#include "runtime/queues/postponed_jobs.hpp"
#include "runtime/queues/queue_index.hpp"
#include "runtime/queues/schedule_firing.hpp"
#include "runtime/queues/watched_attempts.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::queues {

class queue_state {
public:
  queue_state(const std::string& name, time_zone_lookup zones);

  /// Updates the state after one of the queue's keys has changed. `before` is null during the
  /// initial scan.
  void on_key_changed(const parsed_key& key, const kv::key_version& now,
                      const kv::key_version* before, const leader_state& leader);
  /// Marks all schedules for another check of their due times. Call when the wall clock was set
  /// back.
  void recheck_schedules() {
    schedule_check_times_.make_all_due();
  }

  /// Returns whether a delayed job is due, or a crash has to be recorded.
  bool is_maintenance_due(std::uint64_t wall_ms) const noexcept;
  /// Adds a bounded amount of due maintenance writes to `entry`. Appends to `reserved` the names of
  /// the jobs that must not be dispatched until the entry is applied.
  void run_maintenance(const leader_state& leader, base::random& rng, dispatch_entry& entry,
                       std::vector<std::string>& reserved);

  /// Returns whether a reply, a removal or a schedule is due. Due schedules count only if the queue
  /// has a worker, because they don't fire otherwise.
  bool is_check_due(std::uint64_t wall_ms, bool has_worker) const noexcept;
  /// Runs a bounded number of due checks, and adds their writes to `entry`. A check is due again
  /// after a second unless its write has taken effect.
  void run_checks(const leader_state& leader, base::random& rng, bool has_worker,
                  dispatch_entry& entry);

  /// Reads a waiting job. The result is valid until the store changes, and while `name` lives.
  std::optional<stored_job> find_job(const kv::store& store, const std::string& name) const;
  bool has_job_details(const std::string& name) const {
    return details_check_times_.contains(name);
  }
  job_write_context make_write_context(const leader_state& leader, base::random& rng) const;

  const queue_keys& keys() const noexcept {
    return keys_;
  }
  queue_index& index() noexcept {
    return index_;
  }
  const queue_index& index() const noexcept {
    return index_;
  }
  watched_attempts& attempts() noexcept {
    return attempts_;
  }
  const watched_attempts& attempts() const noexcept {
    return attempts_;
  }
  const job_replies& replies() const noexcept {
    return replies_;
  }
  const postponed_jobs& postponed() const noexcept {
    return postponed_;
  }
  bool is_paused() const noexcept {
    return is_paused_;
  }
  /// These functions return the queue's settings, or zero for the default.
  std::uint64_t concurrency_limit() const noexcept {
    return concurrency_limit_;
  }
  std::uint64_t result_retention_ms() const noexcept {
    return result_retention_ms_;
  }
  std::string schedule_problem() const {
    return schedule_firing_.describe_problem();
  }
  bool empty() const noexcept;
  void summarize(kv::queue_summary& summary, std::uint64_t wall_ms) const;

private:
  bool is_schedule_check_due(std::uint64_t wall_ms, bool has_worker) const noexcept;
  /// Checks the schedule that is due first, and returns the work of the check.
  std::size_t fire_schedule(const leader_state& leader, txn_builder& batch);
  void clean_up_job_details(const leader_state& leader, dispatch_entry& entry, txn_builder& batch);
  void update_watched_attempt(const std::string& name, const leader_state& leader);

  queue_keys keys_;
  queue_index index_;
  watched_attempts attempts_;
  job_replies replies_;
  postponed_jobs postponed_;
  agenda schedule_check_times_;
  schedule_firing schedule_firing_;
  agenda details_check_times_; ///< When to check whether a job's details are orphaned or expired.
  /// Maps each job whose crash is not yet recorded in the store to the worker that crashed.
  std::map<std::string, std::string> unrecorded_crashes_;
  bool is_paused_ = false;
  bool are_schedules_paused_ = false;
  std::uint64_t concurrency_limit_ = 0;
  std::uint64_t result_retention_ms_ = 0;
};

} // namespace quorate::queues
