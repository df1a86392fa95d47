// Job queues with at-least-once execution, and schedules that add jobs.
//
//   quorate::queue mails{client, "mails"};
//   mails.add("welcome/17", address);
//   auto workers = mails.work(4, [](const quorate::job& job) { return send_mail(job.value); });
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/fencing_token.hpp>
#include <quorate/result.hpp>
#include <quorate/txn.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <vector>

namespace quorate {

/// A job as its handler receives it.
struct job {
  std::string name{};
  std::string value{};
  std::uint32_t attempt = 1;
  fencing_token token{};      ///< Increases with each attempt.
  comparison still_claimed{}; ///< A transaction condition that holds only for this attempt.
  /// Returns false once the job is cancelled, or this process has lost it.
  std::function<bool()> is_wanted{};
};

/// Options of `queue::add`.
struct job_options {
  /// Higher priorities run first, equal priorities oldest first.
  std::int32_t priority = 0;
  std::chrono::milliseconds delay{}; ///< The job runs no earlier than after this delay.
};

/// The retry policy of a worker.
struct work_options {
  /// After this many failed attempts the job moves to the failed (dead-letter) list.
  std::uint32_t attempts_max = 10;
  /// The backoff after the first failed attempt. It doubles with each further attempt, up to
  /// `longest_pause`.
  std::chrono::milliseconds first_pause = std::chrono::seconds{1};
  std::chrono::milliseconds longest_pause = std::chrono::minutes{10};
};

/// The lists of a queue.
enum class job_state : std::uint8_t {
  waiting, ///< Includes running jobs.
  running,
  done, ///< Completed within the last ten minutes.
  failed,
};

/// A job in a listing.
struct job_info {
  std::string name{};
  job_state state = job_state::waiting;
  std::string value{}; ///< For a completed job: the handler's result.
  std::int32_t priority = 0;
  std::uint32_t attempts = 0; ///< The number of failed attempts.
  std::uint64_t due_ms = 0;   ///< The earliest start, in Unix milliseconds.
  std::string process{};      ///< The worker that runs the job.
  std::string why{};          ///< The last error of a failed job.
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
};

/// A schedule in a listing.
struct schedule_info {
  std::string name{};
  std::string rule{};
  std::string value{};
  std::uint64_t next_ms = 0; ///< The next occurrence, in Unix milliseconds.
  std::int32_t priority = 0;
  bool all_missed = false;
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

  /// Stops taking jobs, and waits until the running jobs have finished and are recorded.
  void drain();

private:
  std::shared_ptr<state> state_;
};

/// A job queue. One process at a time runs a job, until an attempt returns a result. If a process
/// crashes, another process takes its jobs when its lease expires (`node_options::work_lease`).
/// **Execution is at-least-once; the result is recorded exactly once.** Fence side effects with
/// `job::token`, or in quorate's store with `job::still_claimed`.
///
/// Names are arbitrary bytes, up to 255. A value and a result are limited to 1 MiB each.
///
/// Thread safety: all methods may be called from any thread.
class QUORATE_EXPORT queue {
public:
  /// Refers to the queue `name`; makes no request.
  queue(client store, std::string name);

  /// Enqueues a job. Returns false if a job of that name exists, or was completed in the last ten
  /// minutes, so a call with an unknown outcome is safe to retry. Errors: `memory_full`, and those
  /// of a write.
  result<bool> add(std::string name, std::string value, job_options options = {});
  std::future<result<bool>> async_add(std::string name, std::string value,
                                      job_options options = {});
  void add(const std::string& name, std::string value, job_options options,
           client::callback<bool> done);

  /// Removes a waiting, running or failed job. Returns false if there is no such job.
  result<bool> cancel(const std::string& name);
  /// Moves a failed job back to the waiting list. Returns false if there is no such job.
  result<bool> retry(const std::string& name);
  /// Returns one page of jobs. `cursor` is `job_page::next` of the previous page.
  result<job_page> list(job_state state, const std::string& cursor = {});

  /// Adds or replaces a schedule. `rule` is `every 15m`, or `cron 30 2 * * 1-5 Europe/Berlin` with
  /// the usual five fields and an optional time zone (default UTC). The schedule starts with its
  /// next occurrence. Errors: `invalid_argument`, and those of a write.
  result<void> schedule(const std::string& name, const std::string& rule, std::string value,
                        schedule_options options = {});
  /// Removes a schedule. Returns false if there is no such schedule.
  result<bool> unschedule(const std::string& name);
  /// Returns all schedules of the queue.
  result<std::vector<schedule_info>> schedules();

  /// Runs up to `concurrency` jobs at a time, until the result is destroyed. `handler` may block.
  /// It returns the result to record, or an error, after which the job is retried. Errors: those of
  /// `shards::join`.
  result<queue_workers> work(std::size_t concurrency,
                             std::function<result<std::string>(const job&)> handler,
                             const work_options& options = {});

private:
  client client_;
  std::string name_;
};

} // namespace quorate
