// A process's worker for one queue: polls the leader for as many jobs as it has free slots, starts
// them, and reports their results with the next poll.
//
// The worker knows only its own jobs. Its claims are attached to the process's lease, so the jobs
// of a dead process become ready again. One poll is always open, also while no slot is free,
// because its reply tells the worker of cancellations.
//
// A result with writes takes another way: the worker commits it in an ordinary transaction, so that
// permissions and limits apply to those writes as to any others.
//
// Thread safety: not thread-safe. Complexity: O(log running jobs) per job.
#pragma once

#include "quorate/result.hpp"
#include "messages/queue.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/queues/transitions.hpp"

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::queues {

struct worker_options {
  std::string queue;
  std::string process;
  std::size_t concurrency = 1;
  kv::retry_policy policy;
  std::uint64_t default_job_timeout_ms = 0; ///< The default job timeout; zero means no timeout.
  std::uint32_t long_poll_wait_ms = 750;    ///< The poll timeout; must be shorter than the client's
                                            ///< deadline.
  /// The sequence number of the first poll. Must exceed all numbers used by an earlier worker with
  /// the same queue and lease.
  std::uint64_t first_poll_sequence = 1;
};

/// Identifies a started attempt within its worker.
using attempt_id = strong<struct job_attempt_tag, std::uint64_t>;

/// Converts a handler's return value to the result for the leader. An output larger than 1 MiB
/// becomes a failure, and the error of a full store a postponement.
kv::attempt_result to_attempt_result(kv::job_claim claim, result<std::string> returned);

/// Describes `job_result_status::output_dropped`.
error dropped_result_error(const std::string& job);

/// Returns whether this error means that the request is invalid, so that retrying can't succeed.
bool is_invalid_request(errc code) noexcept;

class queue_worker {
public:
  using request_id = strong<struct job_request_tag, std::uint64_t>;

  explicit queue_worker(worker_options options);

  // -- events -------------------------------------------------------------------------------------

  /// Sets the process's lease, or zero if it has none. Any change of lease loses all of the
  /// worker's claims.
  void set_lease(lease_id lease);
  /// Stops taking new jobs, and lets the running jobs finish.
  void drain() noexcept {
    is_draining_ = true;
  }
  /// Returns the running jobs to the queue, without using an attempt. No handler may have started.
  void release_unstarted_jobs();
  /// Reports all remaining attempts as lost. No further event may follow.
  void close();
  /// Records a handler's result, and the writes to commit with it. Must be called once for every
  /// started attempt, even if the attempt has lost its claim.
  void on_handler_returned(attempt_id id, result<std::string> returned, kv::txn writes = {});
  void on_store_reply(request_id id, sharding::store_response response, std::uint64_t now_ms);

  // -- effects ------------------------------------------------------------------------------------

  struct started_job {
    attempt_id id{};
    /// Its `timeout_ms` is the job's own timeout, or else the worker's default.
    kv::assigned_job job;
    std::string traceparent{};
  };
  struct ended_attempt {
    kv::attempt_result result;
    std::uint32_t attempt_number = 0; ///< Starts at 1.
    bool is_recorded = false;         ///< The cluster has confirmed `result`.
    std::string traceparent{};
  };
  struct effects {
    std::vector<std::pair<request_id, sharding::request>> requests;
    std::vector<started_job> jobs_to_start;
    /// Attempts that should stop, because they were cancelled or timed out, or the lease was lost.
    std::vector<attempt_id> lost_attempts;
    /// Running attempts whose askers have cancelled the jobs. An attempt may appear repeatedly.
    std::vector<attempt_id> cancelled_attempts;
    /// Each started attempt appears here exactly once.
    std::vector<ended_attempt> ended_attempts;
    /// The number of `ended_attempts` that may run again, because the lease has ended.
    std::size_t orphaned_count = 0;
    /// Errors to show to the operator. A persistent error is reported only once.
    std::vector<error> problems;
  };
  effects take_effects(std::uint64_t now_ms);
  /// When to call `take_effects` again if no event comes.
  std::uint64_t due_ms() const;

  // -- observers ----------------------------------------------------------------------------------

  /// Whether the cluster has answered a poll.
  bool has_joined() const noexcept {
    return has_joined_;
  }
  /// Why the last poll failed; `none` after a success.
  const error& last_poll_error() const noexcept {
    return backoff_.last_error();
  }
  std::size_t free_slots() const noexcept;
  /// Returns whether the drain is complete: no handler is running, and the worker holds no claims.
  bool is_drained() const noexcept;
  /// Returns whether a draining worker gets no further claims, and holds only those of its running
  /// jobs.
  bool is_settled() const noexcept;
  /// Returns whether no later poll has superseded this request.
  bool is_latest_poll(request_id id) const noexcept {
    return id.value + 1 == next_sequence_;
  }

private:
  struct attempt {
    kv::job_claim claim;
    std::uint32_t number = 0;
    std::uint64_t timeout_ms = 0;
    std::uint64_t deadline_ms = 0;
    std::string traceparent{};
  };
  struct pending_result {
    kv::attempt_result content;
    std::uint32_t attempt_number = 0; ///< Zero if the claim's job was never started.
    std::string traceparent{};
    /// After a batch with this result was refused: half of that batch's size.
    std::optional<std::size_t> retry_batch_size{};
  };
  struct sent_poll {
    revision newest_claim_token{};
    std::uint32_t free_slots = 0;
    bool is_draining = false;
    std::vector<pending_result> results;
  };
  /// A result that is committed together with the handler's writes.
  struct pending_commit {
    pending_result done;
    kv::txn transaction;
    lease_id lease{};
    bool is_claim_held = true;   ///< False once the leader no longer lists the claim.
    bool may_be_applied = false; ///< An earlier request had an unknown outcome.
  };
  using attempt_map = std::map<attempt_id, attempt>;

  attempt take_attempt(attempt_map::iterator running);
  void abandon_attempt(attempt_map::iterator running);
  void expire_attempts(std::uint64_t now_ms);
  bool should_poll() const;
  void send_poll();
  void on_poll_completed(request_id id, result<kv::poll_reply> reply, std::uint64_t now_ms);
  void on_reply(sent_poll& poll, kv::poll_reply reply, std::uint64_t now_ms);
  void on_refusal(sent_poll& poll, const error& reason, std::uint64_t now_ms);
  void handle_refused_results(std::vector<pending_result>& results, const error& reason);
  void reconcile_claims(const sent_poll& poll, const std::vector<kv::job_claim>& listed);
  void report_cancellations(const std::vector<kv::job_claim>& cancelled);
  void start_attempt(kv::assigned_job job, std::string traceparent, std::uint64_t now_ms);
  void release_claim(kv::job_claim claim);
  void end_attempt(pending_result ended, bool is_recorded);

  // -- invariants.cpp
  void check_invariants() const;

  // -- queue_worker_commits.cpp
  void start_commit(attempt_id id, pending_result done, kv::txn writes);
  void send_commits(std::uint64_t now_ms);
  void on_commit_reply(request_id id, sharding::store_response response, std::uint64_t now_ms);
  void fail_commit(pending_result done, const std::string& cause,
                   errc code = errc::invalid_argument);

  const worker_options options_;
  lease_id lease_{};
  revision newest_claim_token_{};
  std::uint64_t next_sequence_;
  std::uint64_t last_attempt_id_ = 0;
  bool has_joined_ = false;
  bool is_draining_ = false;
  bool is_drain_confirmed_ = false; ///< True once the leader has stopped assigning jobs.

  attempt_map running_attempts_;          ///< Attempts whose claim the worker holds.
  std::size_t running_handler_count_ = 0; ///< Handlers that haven't returned, including lost
                                          ///< attempts.
  std::set<std::pair<std::uint64_t, attempt_id>> attempt_deadlines_;
  std::deque<pending_result> unsent_results_;
  std::map<request_id, sent_poll> polls_in_flight_; ///< The newest poll supersedes older ones.
  sharding::retry_backoff backoff_;
  /// To batch results, no poll is sent before this time unless all running jobs have finished.
  std::uint64_t batch_results_until_ms_ = 0;

  std::map<request_id, pending_commit> commits_;
  std::vector<request_id> unsent_commits_;
  sharding::retry_backoff commit_backoff_;

  std::string last_reported_problem_;
  effects effects_;
};

} // namespace quorate::queues
