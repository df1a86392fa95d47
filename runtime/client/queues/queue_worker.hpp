// A process's worker for one queue: polls the leader for as many jobs as it has free slots, starts
// them, and reports their results with the next poll.
//
// The worker knows only its own jobs. Its claims are attached to the process's lease, so the jobs
// of a dead process become ready again. One poll is always open, also while no slot is free,
// because its reply tells the worker of cancellations.
//
// Thread safety: not thread-safe. Complexity: O(log running jobs) per job.
#pragma once

#include "quorate/result.hpp"
#include "runtime/client/queues/fallback_poller.hpp"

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
  std::uint64_t default_job_timeout_ms = 0; ///< For jobs without a timeout of their own; zero:
                                            ///< none.
  std::uint32_t long_poll_wait_ms = 750;    ///< The poll timeout; must be shorter than the client's
                                            ///< deadline.
  /// Polls of an earlier worker with the same queue and lease had lower sequence numbers.
  std::uint64_t first_poll_sequence = 1;
  /// For `fallback_poller`.
  time_zone_lookup time_zones;
  std::uint64_t done_job_retention_ms = 600'000;
};

/// Identifies a started attempt within its worker.
using attempt_id = strong<struct job_attempt_tag, std::uint64_t>;

/// Converts a handler's return value. A result above the limit becomes a failure.
kv::attempt_result to_attempt_result(kv::job_claim claim, result<std::string> returned);

/// Whether the cluster will never accept a request that it has refused with this code.
bool is_invalid_request(errc code) noexcept;

class queue_worker {
public:
  using request_id = strong<struct job_request_tag, std::uint64_t>;

  queue_worker(worker_options options, base::random rng);

  // -- events -------------------------------------------------------------------------------------

  /// The process's lease. Zero: the process has lost its lease, and all claims with it.
  void set_lease(lease_id lease);
  /// Takes no more jobs.
  void drain() noexcept {
    is_draining_ = true;
  }
  /// The handler has returned. Called once for each started attempt, also for a lost attempt.
  void on_handler_returned(attempt_id id, result<std::string> returned);
  void on_store_reply(request_id id, sharding::store_response response, std::uint64_t now_ms);

  // -- effects ------------------------------------------------------------------------------------

  struct started_job {
    attempt_id id{};
    kv::assigned_job job; ///< With the effective timeout.
  };
  struct effects {
    std::vector<std::pair<request_id, sharding::request>> requests;
    std::vector<started_job> jobs_to_start;
    std::vector<attempt_id> lost_attempts; ///< Cancelled, timed out, or gone with the lease.
    std::vector<error> problems; ///< For the operator. A lasting problem is reported once.
  };
  effects take_effects(std::uint64_t now_ms, std::uint64_t wall_ms);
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
  /// No handler is running, and the worker has no claim left.
  bool is_drained() const noexcept;

private:
  struct attempt {
    kv::job_claim claim;
    std::uint64_t timeout_ms = 0;
    std::uint64_t deadline_ms = 0;
  };
  struct pending_result {
    kv::attempt_result content;
    bool must_send_alone = false; ///< Part of a refused batch, so retried alone.
  };
  struct sent_poll {
    revision newest_claim_token{};
    std::uint32_t free_slots = 0;
    bool is_draining = false;
    std::vector<pending_result> results;
  };
  using attempt_map = std::map<attempt_id, attempt>;

  attempt take_attempt(attempt_map::iterator running);
  void abandon_attempt(attempt_map::iterator running);
  void expire_attempts(std::uint64_t now_ms);
  bool should_poll() const;
  void send_poll(std::uint64_t now_ms, std::uint64_t wall_ms);
  void run_fallback_step(request_id id, fallback_poller::request_or_result step,
                         std::uint64_t now_ms);
  void on_poll_completed(request_id id, result<kv::poll_reply> reply, std::uint64_t now_ms);
  void on_reply(sent_poll& poll, kv::poll_reply reply, std::uint64_t now_ms);
  void on_refusal(sent_poll& poll, const error& reason, std::uint64_t now_ms);
  void handle_refused_results(std::vector<pending_result>& results, const error& reason);
  void reconcile_claims(const sent_poll& poll, const std::vector<kv::job_claim>& listed);
  void start_attempt(kv::assigned_job job, std::uint64_t now_ms);
  void release_claim(kv::job_claim claim);

  const worker_options options_;
  lease_id lease_{};
  revision newest_claim_token_{};
  std::uint64_t next_sequence_;
  std::uint64_t last_attempt_id_ = 0;
  bool has_joined_ = false;
  bool is_draining_ = false;
  bool is_drain_confirmed_ = false; ///< The leader assigns no more jobs to this worker.

  attempt_map running_attempts_;          ///< Attempts whose claim the worker holds.
  std::size_t running_handler_count_ = 0; ///< Handlers that haven't returned, including lost
                                          ///< attempts.
  std::set<std::pair<std::uint64_t, attempt_id>> attempt_deadlines_;
  std::deque<pending_result> unsent_results_;
  std::map<request_id, sent_poll> polls_in_flight_; ///< The last poll supersedes the others.
  sharding::retry_backoff backoff_;
  std::uint64_t batch_results_until_ms_ = 0; ///< No poll is sent before then, unless all jobs
                                             ///< finish.

  fallback_poller fallback_poller_;
  std::optional<request_id> fallback_poll_id_;
  std::uint64_t fallback_until_ms_ = 0;     ///< When to try the leader's dispatcher again.
  std::uint64_t next_fallback_poll_ms_ = 0; ///< The fallback can't wait for jobs, so it pauses.

  std::string last_reported_problem_;
  effects effects_;
};

} // namespace quorate::queues
