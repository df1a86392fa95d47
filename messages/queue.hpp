// Job queues: requests from workers and operators to the leader's dispatcher
// (docs/internals/adr/0035-workers-pull-and-the-leader-dispatches.md).
#pragma once

#include "messages/enum_bounds.hpp"
#include "messages/inspect.hpp"
#include "messages/kv.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace quorate::kv {

/// Polls with this sequence number or the next one are *single requests*: the heartbeats and
/// results of `queue::claim`, which any process may send. They don't supersede each other.
inline constexpr std::uint64_t single_request_sequence = UINT64_MAX - 1;

/// Identifies one attempt of a job.
struct job_claim {
  std::string name;
  revision claim_token{}; ///< The revision that created the claim key: the fencing token.
};

enum class attempt_outcome : std::uint8_t {
  done = 1,
  failed,
  rejected, ///< Failed permanently: the job is dead-lettered without another attempt.
  released, ///< The worker returned the job without starting it, which doesn't count as an attempt.
};

struct attempt_result {
  job_claim claim;
  attempt_outcome outcome = attempt_outcome::done;
  shared_bytes output_or_error; ///< The handler's result, or the cause of the failure.
};

/// How failed jobs are retried. Workers configure the policy, and send it with every poll.
struct retry_policy {
  std::uint32_t attempts_max = 500;
  std::uint32_t crashes_max = 5;
  std::uint64_t first_backoff_ms = 1'000;
  std::uint64_t longest_backoff_ms = 600'000;
  std::uint64_t failed_retention_ms = 0; ///< Zero: failed jobs stay until they are removed.
};

/// A worker's request that reports finished attempts and asks for more jobs. The request is
/// idempotent, so it needs no session. A poll supersedes earlier polls with the same queue and
/// lease.
struct poll_request {
  std::string queue;
  std::string worker;         ///< The name of the worker's process.
  lease_id lease{};           ///< The claims are attached to this lease.
  std::uint64_t sequence = 0; ///< Increases with each poll of the lease.
  /// The highest claim token that the worker has received. The leader resends claims with higher
  /// tokens, so no job is lost with a lost reply.
  revision last_received_token{};
  /// The number of received job claims that the worker still holds, excluding the claims reported
  /// in `results`.
  std::uint32_t held_claim_count = 0;
  std::uint32_t free_slots = 0;
  std::uint32_t wait_ms = 0; ///< How long the leader may hold the poll if it has nothing to report.
  bool is_draining = false;
  retry_policy policy;
  std::vector<attempt_result> results;
};

struct assigned_job {
  job_claim claim;
  shared_bytes value;
  std::uint32_t failed_attempts = 0;
  std::uint64_t timeout_ms = 0; ///< Zero: the job has no timeout of its own.
};

enum class job_result_status : std::uint8_t {
  recorded = 1,
  output_dropped, ///< The job is done, but its output was discarded because the store is full.
  stale_claim,    ///< The claim has ended without this result.
  resend_later,   ///< Nothing was recorded: the worker must send the result again.
};

struct poll_reply {
  std::vector<assigned_job> jobs;
  /// The value of `last_received_token` for the worker's next poll, or zero to keep the current
  /// value.
  revision last_received_token{};
  std::vector<job_result_status> results; ///< One for each result of the request.
  /// True if the worker and the leader disagree on how many claims the worker holds, for example
  /// after a job was cancelled. `claims` then lists all of the worker's claims up to the request's
  /// `last_received_token`.
  bool has_claim_list = false;
  std::vector<job_claim> claims;
  std::string schedule_problem;            ///< See `queue_summary::schedule_problem`.
  std::vector<std::string> traceparents{}; ///< Empty, or one for each job.
  /// The worker's claims whose askers have cancelled the jobs. Their results are still recorded.
  std::vector<job_claim> cancelled_claims{};
};

/// Asks for one page of the queues that the caller may read, in the order of their names.
struct queue_list_request {
  std::string start_name;
  std::uint64_t oldest_claims_max = 0; ///< See `queue_list_reply::oldest_claims`.
};

struct queue_summary {
  std::string name;
  std::uint64_t ready_jobs = 0;
  std::uint64_t delayed_jobs = 0;
  std::uint64_t running_jobs = 0;
  std::uint64_t failed_jobs = 0;
  std::uint64_t schedule_count = 0;
  std::uint64_t worker_count = 0;
  std::uint64_t oldest_ready_ms = 0; ///< How long the oldest ready job has waited.
  bool is_paused = false;
  /// If one of the queue's recurring schedules doesn't create jobs as configured, describes the
  /// reason.
  std::string schedule_problem;
};

struct claim_age {
  std::string queue;
  std::string job;
  std::uint64_t age_ms = 0; ///< Since the claim, or since the leader's election.
};

struct queue_list_reply {
  std::vector<queue_summary> queues;
  /// The queue name at which the next page starts. Empty on the last page.
  std::string next_start_name;
  std::uint16_t feature_level = 0; ///< The cluster's feature level; zero from older leaders.
  /// For each queue, the jobs that have been postponed for over a minute. Missing counts are zero.
  std::vector<std::uint64_t> postponed_counts{};
  /// The page's jobs that have run longest, the oldest first. Empty from leaders before 0.7.0.
  std::vector<claim_age> oldest_claims{};
  /// The cluster's Unix time. Zero unless a majority of the voters has just confirmed it.
  std::uint64_t cluster_ms = 0;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, job_claim> inspect(Inspector& f, job_claim& x) {
  return f.object(x).fields(f.field("name", x.name), f.field("token", x.claim_token));
}

template <class Inspector>
inspected<Inspector, attempt_result> inspect(Inspector& f, attempt_result& x) {
  return f.object(x).fields(f.field("claim", x.claim), f.field("outcome", x.outcome),
                            f.field("text", x.output_or_error));
}

template <class Inspector>
inspected<Inspector, retry_policy> inspect(Inspector& f, retry_policy& x) {
  return f.object(x).fields(f.field("attempts_max", x.attempts_max),
                            f.field("crashes_max", x.crashes_max),
                            f.field("first_backoff_ms", x.first_backoff_ms),
                            f.field("longest_backoff_ms", x.longest_backoff_ms),
                            f.field("failed_retention_ms", x.failed_retention_ms));
}

template <class Inspector>
inspected<Inspector, poll_request> inspect(Inspector& f, poll_request& x) {
  return f.object(x).fields(
    f.field("queue", x.queue), f.field("worker", x.worker), f.field("lease", x.lease),
    f.field("sequence", x.sequence), f.field("received", x.last_received_token),
    f.field("held", x.held_claim_count), f.field("free_slots", x.free_slots),
    f.field("wait_ms", x.wait_ms), f.field("is_draining", x.is_draining),
    f.field("policy", x.policy), f.field("results", x.results));
}

template <class Inspector>
inspected<Inspector, assigned_job> inspect(Inspector& f, assigned_job& x) {
  return f.object(x).fields(f.field("claim", x.claim), f.field("value", x.value),
                            f.field("failed_attempts", x.failed_attempts),
                            f.field("timeout_ms", x.timeout_ms));
}

template <class Inspector>
inspected<Inspector, poll_reply> inspect(Inspector& f, poll_reply& x) {
  return f.object(x).fields(f.field("jobs", x.jobs), f.field("received", x.last_received_token),
                            f.field("results", x.results),
                            f.field("lists_claims", x.has_claim_list), f.field("claims", x.claims),
                            f.field("problem", x.schedule_problem));
}

template <class Inspector>
inspected<Inspector, queue_list_request> inspect(Inspector& f, queue_list_request& x) {
  return f.object(x).fields(f.field("from", x.start_name));
}

template <class Inspector>
inspected<Inspector, queue_summary> inspect(Inspector& f, queue_summary& x) {
  return f.object(x).fields(
    f.field("name", x.name), f.field("ready", x.ready_jobs), f.field("delayed", x.delayed_jobs),
    f.field("running", x.running_jobs), f.field("failed", x.failed_jobs),
    f.field("schedules", x.schedule_count), f.field("workers", x.worker_count),
    f.field("oldest_ready_ms", x.oldest_ready_ms), f.field("is_paused", x.is_paused),
    f.field("problem", x.schedule_problem));
}

template <class Inspector>
inspected<Inspector, queue_list_reply> inspect(Inspector& f, queue_list_reply& x) {
  return f.object(x).fields(f.field("queues", x.queues), f.field("next", x.next_start_name));
}

template <class Inspector>
inspected<Inspector, claim_age> inspect(Inspector& f, claim_age& x) {
  return f.object(x).fields(f.field("queue", x.queue), f.field("job", x.job),
                            f.field("age_ms", x.age_ms));
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, queue_list_request& x) {
  f(2, x.oldest_claims_max);
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, queue_list_reply& x) {
  f(1, x.feature_level);
  f(5, x.postponed_counts);
  f(6, x.oldest_claims);
  f(7, x.cluster_ms);
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, poll_reply& x) {
  f(3, x.traceparents);
  f(4, x.cancelled_claims);
}

} // namespace quorate::kv

namespace quorate::base {

template <>
struct enum_bounds<kv::attempt_outcome>
  : contiguous_enum_range<kv::attempt_outcome, kv::attempt_outcome::done,
                          kv::attempt_outcome::released> {};

template <>
struct enum_bounds<kv::job_result_status>
  : contiguous_enum_range<kv::job_result_status, kv::job_result_status::recorded,
                          kv::job_result_status::resend_later> {};

} // namespace quorate::base
