// Job queues with at-least-once execution, and schedules that add jobs.
//
//   quorate::queue mails{client, "mails"};
//   mails.add("welcome/17", address);
//   auto workers = mails.work(4, [](const quorate::job& job) { return send_mail(job.value); });
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/fencing_token.hpp>
#include <quorate/procedure.hpp>
#include <quorate/result.hpp>
#include <quorate/trace.hpp>
#include <quorate/txn.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

/// Returns a business refusal, for the handler of a job or a durable entity. Like any error, a
/// refusal discards the handler's changes. But a refused job, message or reminder isn't retried, so
/// it blocks no inbox and leaves no dead letter. A caller or asker gets `errc::refused`, with
/// `reason` as the error's message.
[[nodiscard]] inline error refuse(std::string reason) {
  return {errc::refused, std::move(reason)};
}

/// Returns the error with which a job's handler lets the job wait, without using an attempt. The
/// delay grows like a backoff, from at least 0.1 s to at most a minute. Listings show `cause`.
[[nodiscard]] QUORATE_EXPORT error postpone(const std::string& cause);
/// Lets the job wait for `delay`, such as that of a `Retry-After` header, and at least for 0.1 s.
[[nodiscard]] QUORATE_EXPORT error postpone(const std::string& cause,
                                            std::chrono::milliseconds delay);

/// A job as its handler receives it.
struct job {
  std::string name{};
  std::string value{};
  std::uint32_t attempt = 1;
  fencing_token token{}; ///< Increases with each attempt.
  /// A transaction condition that is true only while this attempt still owns the job.
  comparison still_claimed{};
  /// Returns false once the job is cancelled or has timed out, or this process's lease has expired.
  std::function<bool()> is_wanted{};
  std::chrono::milliseconds timeout{}; ///< The time limit of this attempt; zero: none.
  std::string traceparent{};           ///< See `job_options::traceparent`.
  /// Returns true, within about a second, once the durable entity that asked for the job has
  /// cancelled it or timed out. The attempt keeps its claim: its result is a late reply, and an
  /// error ends the job. So stop by returning an error.
  std::function<bool()> is_cancelled = [] { return false; };
  std::string tracestate{};
};

/// Options of `queue::add`.
struct job_options {
  /// Higher priorities run first, equal priorities oldest first.
  std::int32_t priority = 0;
  std::chrono::milliseconds delay{}; ///< The job runs no earlier than after this delay.
  /// An attempt that takes longer fails. Zero: `work_options::timeout` applies.
  std::chrono::milliseconds timeout{};
  /// The earliest time at which the job may run. `delay` is added to this time.
  std::optional<std::chrono::system_clock::time_point> run_at{};
  /// The W3C trace context that the job's workers get. Assign the header's text; an invalid value
  /// is ignored. By default, the jobs of a durable entity have the context of their handler call.
  stored_traceparent traceparent{};
  stored_tracestate tracestate{}; ///< Accompanies a valid `traceparent`.
};

/// A job in `queue::add_batch`.
struct new_job {
  std::string name{};
  std::string value{};
  job_options options{};
};

/// The return value of a handler of `queue::work_with_writes`.
struct job_completion {
  std::string result{};
  /// Commits atomically with the job's completion. If `writes.when` doesn't hold, nothing is
  /// written, and the attempt fails. `otherwise` must be empty. Each list may have 120 elements.
  txn writes{};
};

/// How an attempt has ended.
enum class attempt_state : std::uint8_t {
  done,   ///< The cluster has recorded the result.
  failed, ///< The cluster has recorded the failure, refusal or postponement.
  /// The job was cancelled, or the worker lost its claim or its lease, before the cluster confirmed
  /// an outcome. The job may run again.
  lost,
};

/// The argument of `work_options::on_attempt_ended`.
struct attempt_report {
  std::string name{};
  std::uint32_t attempt = 1;
  fencing_token token{};
  attempt_state state = attempt_state::done;
  std::string cause{};         ///< The error text of a failed attempt.
  bool is_dead_letter = false; ///< The failure has moved the job to the failed list.
  bool is_refused = false;     ///< The handler has refused the job; `cause` is the reason.
  bool is_postponed = false;   ///< The job will run again with the same attempt number.
  std::string traceparent{};   ///< That of the job.
};

/// The retry policy of a worker.
struct work_options {
  /// After this many failed attempts the job moves to the failed (dead-letter) list. With the
  /// default backoff, the default takes two to three days.
  std::uint32_t attempts_max = 500;
  /// The backoff after the first failed attempt. It doubles with each further attempt, up to
  /// `longest_pause`.
  std::chrono::milliseconds first_pause = std::chrono::seconds{1};
  std::chrono::milliseconds longest_pause = std::chrono::minutes{10};
  /// A job is dead-lettered when this many workers have crashed or lost their lease while running
  /// it. With a limit above 1, the job runs alone on a worker before the last crash.
  std::uint32_t crashes_max = 5;
  /// The time limit of an attempt, unless the job has its own. Zero: none.
  std::chrono::milliseconds timeout{};
  /// How long a job stays in the failed list. Zero: until it is retried or removed.
  std::chrono::milliseconds failed_retention{};
  /// Receives problems that no handler sees: refusals of the cluster, dropped or unconfirmed
  /// results, and schedules that don't fire. A lasting problem is reported once. Without this
  /// callback, they are logged (`node::set_problem_log`).
  std::function<void(const error&)> on_problem{};
  /// Called once for each started attempt, when its outcome is known. A handler's return alone
  /// doesn't complete a job. Without this callback, failures and postponements are logged.
  std::function<void(const attempt_report&)> on_attempt_ended{};
};

/// The state of a job, which also selects the jobs to list or clear.
enum class job_state : std::uint8_t {
  waiting, ///< Includes running jobs.
  running,
  done, ///< Completed within `queue_settings::result_retention`.
  failed,
};

/// A job in a listing.
struct job_info {
  std::string name{};
  job_state state = job_state::waiting;
  std::string value{}; ///< The job's payload or, for a completed job, the handler's result.
  std::int32_t priority = 0;
  std::uint32_t attempts = 0;  ///< The number of failed attempts.
  std::uint64_t due_ms = 0;    ///< The earliest start, in Unix milliseconds.
  std::string process{};       ///< The worker that runs the job.
  std::string why{};           ///< The first line of the last error.
  std::string cause{};         ///< The whole last error, up to 16 KiB.
  std::uint64_t failed_ms = 0; ///< When the last attempt failed, in Unix milliseconds; zero:
                               ///< unknown.
  std::uint32_t crashes = 0;   ///< The number of times that a worker crashed while running the job.
  /// The job is done, but its result was discarded: it exceeded 1 MiB, or the store was nearly
  /// full.
  bool is_result_dropped = false;
  bool is_refused = false;  ///< The job is done without a result; `cause` is its worker's reason.
  bool is_answered = false; ///< The entity that asked for the job was told that it has failed.
  revision modified{};      ///< When the job was last written or, if it runs, claimed.
  /// The entity that was told of the job's failure. Empty if a leader of 0.6.0 has told it.
  std::string answered_set{};
  std::string answered_key{};
  std::string trace_id{}; ///< Empty for a completed job, and in the list of running jobs.
};

/// The durable entity that waits for a job's outcome.
struct asking_entity {
  std::string set{};
  std::string key{};
};

/// Options of `queue::retry_all`.
struct job_retry_options {
  /// Also retry the jobs with `job_info::is_answered`. Their askers get no second reply.
  bool include_answered = false;
};

/// The result of `queue::retry_all`.
struct job_retry_counts {
  std::uint64_t retried = 0;
  std::uint64_t skipped = 0;
};

/// One page of `queue::list`.
struct job_page {
  std::vector<job_info> jobs{};
  std::string next{}; ///< The cursor of the next page; empty: this is the last page.
};

/// Options of `queue::schedule`. Each occurrence adds a job `NAME@TIME`, where TIME is its due time
/// in Unix milliseconds.
struct schedule_options {
  std::int32_t priority = 0;
  /// Catch up on every occurrence that was missed while the queue had no worker, not only the last.
  bool all_missed = false;
  /// Skip an occurrence while the job of an earlier occurrence is waiting or running.
  bool skip_overlap = false;
};

/// A schedule in a listing.
struct schedule_info {
  std::string name{};
  std::string rule{};
  std::string value{};
  std::uint64_t next_ms = 0; ///< The next occurrence, in Unix milliseconds.
  std::int32_t priority = 0;
  bool all_missed = false;
  bool skip_overlap = false;
};

/// A queue in `list_queues`.
struct queue_info {
  std::string name{};
  std::uint64_t ready = 0;   ///< Jobs that wait for a free worker.
  std::uint64_t delayed = 0; ///< Jobs that wait for their time or their next attempt.
  std::uint64_t running = 0;
  std::uint64_t failed = 0;
  std::uint64_t schedules = 0;
  std::uint64_t workers = 0; ///< The number of workers.
  /// How long the oldest ready job has waited, in whole seconds. For a job without a due time, the
  /// count starts again after a leader election.
  std::chrono::milliseconds oldest_ready{};
  bool paused = false;
  /// The reason why a schedule doesn't fire as declared; empty if all schedules work.
  std::string problem{};
};

/// The settings of a queue. They are stored in the cluster, and apply to all workers.
struct queue_settings {
  /// The maximum number of jobs that run at a time, across all workers. Zero: unlimited.
  std::uint64_t concurrency_limit = 0;
  /// The minimum time for which a completed job's name and result are kept. During that time, the
  /// name can't be added again.
  std::chrono::milliseconds result_retention = std::chrono::minutes{10};
};

/// Options of `queue::claim`.
struct claim_options {
  std::string worker{}; ///< The worker name that job listings show.
  std::chrono::milliseconds ttl = std::chrono::seconds{30}; ///< The claim's lease TTL.
  std::chrono::milliseconds wait{};                         ///< How long to wait for a ready job.
  std::uint32_t crashes_max = 5;                            ///< See `work_options::crashes_max`.
  std::function<bool()> keep_waiting{}; ///< Polled about once a second; false stops waiting.
  /// The retry policy that the leader applies if the job times out. `crashes_max` above replaces
  /// the policy's own.
  work_options timeout_policy{};
};

/// Identifies a claim made by `queue::claim`. Any process may pass it to `heartbeat` or `complete`.
struct claim_handle {
  std::string name{};
  fencing_token token{};
  lease_id lease{};
  std::string worker{};
  std::uint64_t deadline_ms = 0; ///< When the job times out, in Unix milliseconds; zero: never.
};

/// The result of `queue::renew`.
enum class claim_state : std::uint8_t {
  held,
  cancelled, ///< The claim is held, but see `job::is_cancelled`.
  lost,      ///< The job was removed or has timed out, or the lease has expired.
};

/// The result of `queue::claim`. `content.is_wanted` is not set; call `queue::renew` to detect
/// cancellation.
struct claimed_job {
  job content{};
  claim_handle handle{};
};

/// An element of `queue::complete_batch`.
struct claim_outcome {
  claim_handle claim{};
  result<std::string> outcome = std::string{};
};

/// This process's workers for a queue. They run until this object is destroyed, or `node::stop`.
///
/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class QUORATE_EXPORT queue_workers {
public:
  class QUORATE_LOCAL state;
  explicit queue_workers(std::shared_ptr<state> implementation);
  queue_workers(queue_workers&&) noexcept;
  queue_workers& operator=(queue_workers&&) noexcept;
  /// Calls `drain`.
  ~queue_workers();

  /// Stops taking jobs, and waits until the running jobs have finished and are recorded or lost.
  void drain();
  /// Returns whether a handler is running a job that hasn't timed out, and is neither cancelled nor
  /// lost.
  bool has_wanted_jobs() const;

private:
  std::shared_ptr<state> state_;
};

/// A job queue. One process at a time runs a job, until an attempt returns a result. If a process
/// crashes, another process takes its jobs when its lease expires (`node_options::work_lease`).
/// **Execution is at-least-once; the result is recorded exactly once**, and so are the writes that
/// a handler of `work_with_writes` returns. Other side effects must be idempotent: fencing with
/// `job::token` or `job::still_claimed` stops an outdated attempt, but not a repetition.
///
/// Names are arbitrary bytes, up to 255. A value and a result are limited to 1 MiB each.
///
/// Thread safety: all methods may be called from any thread.
class QUORATE_EXPORT queue {
public:
  /// Refers to the queue `name`; makes no request.
  queue(client store, std::string name);

  /// Enqueues a job. Returns false if a job of that name exists, or was completed within the
  /// result retention, so a call with an unknown outcome is safe to retry. Errors: `memory_full`,
  /// and those of a write.
  result<bool> add(std::string name, std::string value, job_options options = {});
  std::future<result<bool>> async_add(std::string name, std::string value,
                                      job_options options = {});
  void add(const std::string& name, std::string value, job_options options,
           client::callback<bool> done);
  /// Enqueues jobs in their order, and returns for each job what `add` would. An invalid job fails
  /// the call before any job is added. Up to 100 jobs with up to 4 MiB in total are added
  /// atomically; a larger batch takes several writes, and is safe to retry after an error.
  result<std::vector<bool>> add_batch(const std::vector<new_job>& jobs);

  /// Returns a job's state and its value or result, or `nullopt` if there is no such job. The state
  /// `waiting` excludes running jobs here.
  result<std::optional<job_info>> find(const std::string& name);
  /// Returns the asker of each job, or `nullopt` if no entity waits for the job. Takes two requests
  /// per durable set, and one more per 128 names. With auth, it needs read access to all sets.
  result<std::vector<std::optional<asking_entity>>> find_askers(
    const std::vector<std::string>& names);

  /// Removes a waiting, running or failed job. Returns false if there is no such job.
  result<bool> cancel(const std::string& name);
  /// Removes a job only if its `job_info` still has this `state` and `modified`, atomically.
  /// Returns false otherwise.
  result<bool> cancel(const std::string& name, job_state state, revision modified);
  /// Moves a failed job back to the waiting list. Returns false if there is no such job.
  result<bool> retry(const std::string& name);
  /// Retries a failed job only if its `job_info` still has this `modified`, atomically. Returns
  /// false otherwise.
  result<bool> retry(const std::string& name, revision modified);
  /// Retries the failed jobs, and returns their number. Skips the jobs with
  /// `job_info::is_answered`, because their askers may have compensated for the failure.
  result<std::uint64_t> retry_all();
  result<job_retry_counts> retry_all(const job_retry_options& options);
  /// Removes all `failed` jobs, all `done` jobs, or all `waiting` jobs that aren't running. Returns
  /// their number. After an error, the remaining jobs stay. The names can then be added again.
  result<std::uint64_t> clear(job_state state);
  /// Returns one page of up to 1,000 jobs. `cursor` is `job_page::next` of the previous page.
  result<job_page> list(job_state state, const std::string& cursor = {});
  /// Returns one page of up to `limit` jobs (1 to 1,000). A page may be empty even if more pages
  /// follow.
  result<job_page> list(job_state state, const std::string& cursor, std::size_t limit);
  /// Likewise, for the jobs whose names start with `name_prefix`. Unlike the other overloads, it
  /// reports a running job in the `waiting` list as `running`.
  result<job_page> list(job_state state, const std::string& cursor, std::size_t limit,
                        const std::string& name_prefix);

  /// Stops starting jobs. Running jobs finish, and new jobs are accepted. Returns false if the
  /// queue was already paused.
  result<bool> pause();
  /// Ends a pause. Returns false if the queue wasn't paused.
  result<bool> resume();

  /// Returns the queue's settings.
  result<queue_settings> settings();
  /// Sets `queue_settings::concurrency_limit`. Running jobs continue.
  result<void> set_concurrency_limit(std::uint64_t jobs);
  /// Sets `queue_settings::result_retention` for the jobs that complete from now on: one second to
  /// 100 years.
  result<void> set_result_retention(std::chrono::milliseconds retention);

  /// Adds or replaces a schedule. `rule` is `every 15m`, `@daily`, or `30 2 * * 1-5 Europe/Berlin`
  /// with the usual five cron fields and an optional time zone (default UTC). A new rule starts
  /// with its next occurrence; an unchanged rule keeps its due time, so a service may declare its
  /// schedules at every start. Errors: `invalid_argument`, and those of a write.
  result<void> schedule(const std::string& name, const std::string& rule, std::string value,
                        schedule_options options = {});
  /// Removes a schedule. Returns false if there is no such schedule.
  result<bool> unschedule(const std::string& name);
  /// Returns all schedules of the queue.
  result<std::vector<schedule_info>> schedules();

  /// Runs up to `concurrency` jobs at a time, each on its own thread, until the returned object is
  /// destroyed. `handler` may block. It returns the result to record, or an error, after which the
  /// job is retried; the error `job_rejected` dead-letters the job immediately. See also
  /// `refuse` and `postpone`; `memory_full` and `storage_full` postpone the job, too. Errors:
  /// `invalid_argument`, including when this process already works on the queue;
  /// `deadline_exceeded`; and refusals of the cluster, such as `permission_denied`.
  result<queue_workers> work(std::size_t concurrency,
                             std::function<result<std::string>(const job&)> handler,
                             const work_options& options = {});
  /// Like `work`, but the handler also returns writes to the store. They commit in one transaction
  /// with the job's completion, so they apply exactly once. If the cluster refuses the writes, the
  /// attempt fails; a full store only postpones the job.
  result<queue_workers> work_with_writes(std::size_t concurrency,
                                         std::function<result<job_completion>(const job&)> handler,
                                         const work_options& options = {});

  // -- claiming single jobs, for workers with their own loop --------------------------------------

  /// Claims the ready job with the highest priority under a new lease. Returns `nullopt` if no job
  /// became ready in time.
  result<std::optional<claimed_job>> claim(const claim_options& options);
  /// Claims up to `count_max` (1 to 1,000) ready jobs, in their order, and waits only for the first
  /// job. The claims share one lease, so a heartbeat for any of them renews all. A batch of
  /// large values has fewer jobs.
  result<std::vector<claimed_job>> claim_batch(std::size_t count_max, const claim_options& options);
  /// Calls `done` instead of blocking, and ignores `options.keep_waiting`. The returned function
  /// ends the wait early; `done` then gets no jobs, unless it has already been called.
  std::function<void()> claim_batch(std::size_t count_max, const claim_options& options,
                                    client::callback<std::vector<claimed_job>> done);
  /// Renews the claim's lease.
  result<claim_state> renew(const claim_handle& claim, const work_options& options = {});
  /// Like `renew`, and returns false for `claim_state::lost`.
  result<bool> heartbeat(const claim_handle& claim, const work_options& options = {});
  /// Records the job's result or error. Returns false if the claim has ended without that
  /// outcome, or the job has timed out. If the store is too full for the result, the job is done,
  /// and `options.on_problem` is called before the call returns.
  result<bool> complete(const claim_handle& claim, result<std::string> outcome,
                        const work_options& options = {});
  /// Records several outcomes, and returns for each what `complete` would. The outcomes of one
  /// `claim_batch` share a write.
  std::vector<result<bool>> complete_batch(std::vector<claim_outcome> outcomes,
                                           const work_options& options = {});

private:
  class QUORATE_LOCAL producer;

  QUORATE_LOCAL result<std::uint64_t> read_cluster_time();

  client client_;
  std::string name_;
  std::shared_ptr<producer> producer_;
};

/// Appends a step to `transaction.then` that enqueues a job atomically with the other steps. The
/// step is a nested transaction, whose `succeeded` is what `queue::add` would return. Jobs of one
/// transaction start in the order of their steps, and a transaction with jobs may have 125 steps.
///
/// If the job has a value and its name is taken, the whole transaction fails with
/// `precondition_failed`. A job without a value is a duplicate of the job that has its name.
/// Errors: `invalid_argument`, `value_too_large`; `precondition_failed` if an earlier step takes
/// the name.
QUORATE_EXPORT result<void> enqueue(txn& transaction, const std::string& queue,
                                    const std::string& name, const std::string& value,
                                    const job_options& options = {});
/// Enqueues a job atomically with the procedure's other writes. Returns what `queue::add` would,
/// but fails with `precondition_failed` if the job has a value and its name is taken.
QUORATE_EXPORT result<bool> enqueue(procedure_call& call, const std::string& queue,
                                    const std::string& name, const std::string& value,
                                    const job_options& options = {});

/// Returns the queues that have jobs, schedules or workers, or are paused, by name. With auth, only
/// the queues that the client may read.
QUORATE_EXPORT result<std::vector<queue_info>> list_queues(const client& cluster);

} // namespace quorate
