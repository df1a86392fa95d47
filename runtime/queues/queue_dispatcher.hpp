// The leader's side of one queue: records the workers' results, assigns ready jobs to their free
// slots, and answers their polls.
//
// A reply is computed from the applied store, never from proposals. A poll that is retried at the
// next leader therefore gets the claims that the previous leader committed.
//
// Thread safety: not thread-safe. Complexity: O(open polls) per step, and O(log jobs) per job.
#pragma once

#include "quorate/result.hpp"
#include "messages/controller.hpp"
#include "runtime/queues/queue_state.hpp"

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::queues {

struct completed_poll {
  membership::request_token token{};
  result<kv::poll_reply> reply;
};

class queue_dispatcher {
public:
  /// Replies are appended to `replies`, which must outlive the dispatcher.
  queue_dispatcher(const std::string& name, time_zone_lookup zones,
                   std::vector<completed_poll>& replies);

  queue_state& state() noexcept {
    return state_;
  }
  const queue_state& state() const noexcept {
    return state_;
  }

  void add_poll(membership::request_token token, kv::poll_request request, std::uint64_t now_ms);
  /// Fails all open polls with `reason`.
  void fail_open_polls(const error& reason);
  /// Fails overdue polls with `no_leader`. Used while the index is being rebuilt.
  void expire_polls(std::uint64_t now_ms);

  // -- the phases of one dispatch step, in call order; the index must be up to date ---------------

  void build_log_entry(const leader_state& leader, base::random& rng, dispatch_entry& entry);
  /// Reports the planned entry's log index (zero if it was empty), or the proposal's error.
  void on_proposed(const result<log_index>& index, std::uint64_t wall_ms);
  void send_replies(const leader_state& leader);

  /// Returns whether another step could make progress right away, without a new poll or store
  /// change.
  bool has_pending_work(const leader_state& leader) const;
  /// Returns whether a poll has timed out or other work is pending.
  bool needs_step(const leader_state& leader) const;

  /// Removes the workers whose lease has expired or been revoked.
  void remove_dead_workers(const kv::store& store);
  std::size_t worker_count() const noexcept {
    return workers_.size();
  }
  bool empty() const noexcept {
    return state_.empty() && workers_.empty() && unapplied_reservations_.empty();
  }
  kv::queue_summary summary(const leader_state& leader) const;

private:
  /// The state of a worker. It is kept until the worker's lease expires, so that a delayed poll
  /// can't supersede a newer poll.
  struct worker_state {
    std::uint64_t last_poll_sequence = 0;
    std::uint64_t active_until_ms = 0;
    std::size_t unapplied_claims = 0;
    /// The index of the newest log entry that contains claims or results of this worker.
    log_index last_entry_index{};
    /// True while the unapplied claims include a job that restricts the worker's other jobs.
    bool has_unapplied_suspect = false;
    std::optional<kv::retry_policy> policy; ///< For the attempts that the leader times out.
  };
  struct open_poll {
    membership::request_token token{};
    kv::poll_request request;
    std::uint64_t deadline_ms = 0;
    /// True once the job results that the poll carries have been processed.
    bool are_results_processed = false;
    /// True if the log entry that is being assembled contains this poll's job results.
    bool has_results_in_entry = false;
    /// The reply waits until the log entry with this index is applied. Empty until the poll's
    /// results have been processed.
    std::optional<log_index> reply_after_index;
  };
  /// The jobs and worker slots that stay reserved until a proposed log entry is applied.
  struct entry_reservation {
    log_index index{};
    std::vector<std::string> job_names;
    std::vector<std::pair<lease_id, std::size_t>> claim_counts_by_worker;
    std::optional<std::uint64_t> checked_at_ms; ///< Set if the entry has writes of `run_checks`.
  };
  struct available_worker;

  bool has_active_worker(std::uint64_t now_ms) const noexcept {
    return now_ms < workers_active_until_ms_ || state_.index().claim_count() != 0;
  }
  void release_reservation(const entry_reservation& ended, std::uint64_t wall_ms);
  void record_job_results(const leader_state& leader, base::random& rng, open_poll& poll,
                          dispatch_entry& entry);
  kv::txn_block record_completion(const leader_state& leader, base::random& rng,
                                  const stored_job& job, const kv::attempt_result& attempt,
                                  dispatch_entry& entry) const;
  bool should_run_checks(const leader_state& leader) const;
  /// Fails the attempts that have timed out, and runs the checks of `queue_state`.
  void run_checks(const leader_state& leader, base::random& rng, dispatch_entry& entry);
  void fail_timed_out_attempts(const leader_state& leader, base::random& rng,
                               dispatch_entry& entry);

  // -- queue_assignment.cpp
  /// Returns how many more jobs the queue's pause and concurrency limit allow to start.
  std::size_t startable_job_count() const noexcept;
  worker_load load_of(lease_id worker) const;
  std::size_t free_slots_of(const open_poll& poll) const;
  std::deque<available_worker> available_workers() const;
  bool select_worker(const stored_job& job, std::deque<available_worker*>& order,
                     std::uint64_t now_ms);
  void assign_ready_jobs(const leader_state& leader, base::random& rng, dispatch_entry& entry);
  void reserve_slots(available_worker& assignee, dispatch_entry& entry);

  std::optional<kv::poll_reply> try_make_reply(const open_poll& poll,
                                               const leader_state& leader) const;
  void add_new_claims_to_reply(const kv::poll_request& request, const kv::store& store,
                               kv::poll_reply& reply) const;
  void send_empty_reply(const open_poll& poll);

  queue_state state_;
  std::vector<completed_poll>& replies_;
  std::map<lease_id, worker_state> workers_;
  /// A lease has one open poll, or any number of single requests (`kv::single_request_sequence`).
  std::multimap<lease_id, open_poll> open_polls_;
  std::uint64_t workers_active_until_ms_ = 0; ///< The maximum `active_until_ms` of all workers.
  /// The lease of the worker that got the last job, for round-robin assignment.
  lease_id last_assigned_worker_{};
  std::size_t unapplied_claim_count_ = 0;
  /// The worker that got no job in the last step, so that a job can run alone on it.
  lease_id withheld_worker_{};
  /// Since when the first postponed job has waited for an empty worker.
  std::optional<std::uint64_t> isolation_wait_start_ms_;
  entry_reservation current_reservation_;
  std::deque<entry_reservation> unapplied_reservations_;
};

} // namespace quorate::queues
