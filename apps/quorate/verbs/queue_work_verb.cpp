// `queue work`: runs an external command for each job of a queue.
#include "quorate/queue.hpp"
#include "platform/threads.hpp"
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/guarded.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/init_process.hpp"
#include "apps/quorate/verbs/job_command.hpp"
#include "apps/quorate/verbs/queue_arguments.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <future>
#include <mutex>
#include <optional>
#include <ostream>
#include <thread>
#include <utility>

namespace quorate::app {

namespace {

using milliseconds = std::chrono::milliseconds;
using monotonic_clock = std::chrono::steady_clock;

/// Maximum number of job commands that run concurrently. Starting a command takes up to seven file
/// descriptors, and a process is usually limited to 1,024.
constexpr std::uint64_t concurrent_commands_max = 100;
/// How often to check for termination signals and finished commands.
constexpr milliseconds worker_poll_interval{100};
/// How often an idle worker with `--once` checks whether the queue is empty.
constexpr milliseconds empty_queue_check_interval{500};
/// By default, `--once` waits for this many attempts of a job, instead of waiting for days.
constexpr std::uint32_t awaited_attempts_max = 10;
/// How long the worker waits at shutdown for the cluster to store the last job results. The timeout
/// is long enough to outlast a leader election.
constexpr std::chrono::seconds job_result_flush_timeout{15};

/// Runs the command for each job, and reports the outcome.
///
/// Thread safety: all methods may be called from any thread.
class job_runner {
public:
  job_runner(call& context, int permanent_exit_code, int refusal_exit_code)
    : context_(context),
      permanent_failure_exit_code_(permanent_exit_code),
      refusal_exit_code_(refusal_exit_code) {
    const auto& operands = context.given().operands;
    args_.assign(operands.begin() + 1, operands.end());
  }

  result<std::string> run(const job& current_job) {
    ++running_job_count_;
    job_command command;
    command.args = args_;
    command.environment = {{"QUORATE_ATTEMPT", std::to_string(current_job.attempt)},
                           {"QUORATE_TOKEN", std::to_string(current_job.token.value)},
                           {"QUORATE_CLAIM", current_job.still_claimed.keys.from}};
    // An environment variable can't contain NUL.
    if (current_job.name.find('\0') == std::string::npos)
      command.environment.emplace_back("QUORATE_JOB", current_job.name);
    command.input = current_job.value;
    command.may_continue = [&] { return !is_terminating_ && current_job.is_wanted(); };
    command.on_stderr = [this](std::string_view bytes) {
      const std::lock_guard guard{mutex_};
      context_.around().err << bytes << std::flush;
    };
    command.permanent_failure_exit_code = permanent_failure_exit_code_;
    command.refusal_exit_code = refusal_exit_code_;
    command.on_exec_failure = [this](const error& reason) { stop_worker(reason); };
    auto done = run_job_command(command);
    --running_job_count_;
    return done;
  }

  void print_attempt(const attempt_report& report) {
    const bool has_failed = report.state == attempt_state::failed;
    const std::string outcome = report.is_refused                     ? "refused"
                                : has_failed                          ? "failed"
                                : report.state == attempt_state::done ? "done"
                                                                      : "lost";
    const auto summary = report.cause.substr(0, report.cause.find('\n'));
    if (report.is_dead_letter)
      has_permanent_failure_ = true;
    json_object body;
    set_bytes_field(body, "name", report.name);
    body["attempt"] = report.attempt;
    body["token"] = report.token.value;
    body["outcome"] = outcome;
    if (has_failed)
      body["why"] = summary;
    const std::lock_guard guard{mutex_};
    // Jobs continue even if standard output is closed.
    static_cast<void>(context_.tell(
      "cli-queue-attempt", std::move(body),
      outcome + ' ' + quote_last_field(report.name)
        + (has_failed ? ": " + (report.is_refused ? printable(summary) : summary) : "") + '\n'));
  }

  void warn(const error& problem) {
    const std::lock_guard guard{mutex_};
    context_.around().err << "quorate queue work: "
                          << printable(problem.message.empty()
                                         ? std::string{message_of(problem.code)}
                                         : problem.message)
                          << std::endl;
  }
  /// Returns the error that prevents the command from being executed, if any.
  std::optional<error> fatal_error() {
    const std::lock_guard guard{mutex_};
    return fatal_error_;
  }
  void set_draining() noexcept {
    is_draining_ = true;
  }

  /// Makes running commands receive SIGTERM, and later SIGKILL.
  void terminate_commands() noexcept {
    is_terminating_ = true;
  }
  std::size_t running_job_count() const noexcept {
    return running_job_count_;
  }
  /// Returns whether a job has failed permanently in this worker.
  bool has_permanent_failure() const noexcept {
    return has_permanent_failure_;
  }

private:
  /// Records a fatal error, and blocks until the worker has stopped taking jobs. Otherwise the
  /// worker would take the next job and waste one of its attempts on the same error.
  void stop_worker(const error& reason) {
    {
      const std::lock_guard guard{mutex_};
      fatal_error_ = reason;
    }
    do
      std::this_thread::sleep_for(worker_poll_interval);
    while (!is_draining_);
  }

  call& context_;
  const int permanent_failure_exit_code_;
  const int refusal_exit_code_;
  std::vector<std::string> args_;
  std::atomic<bool> is_draining_{false};
  std::atomic<bool> is_terminating_{false};
  std::atomic<bool> has_permanent_failure_{false};
  std::atomic<std::size_t> running_job_count_{0};
  std::mutex mutex_; ///< Guards the output streams and the following member.
  std::optional<error> fatal_error_;
};

/// The jobs that `--once` would have to wait for.
enum class remaining_jobs : std::uint8_t { none, only_failing, pending };

/// Jobs are `pending` if the query fails. `attempts_max`: a job with that many failed attempts is
/// `only_failing` until its next attempt is due.
remaining_jobs find_remaining_jobs(queue& jobs, std::uint32_t attempts_max) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto now_ms = static_cast<std::uint64_t>(now / milliseconds{1});
  auto out = remaining_jobs::none;
  job_page page;
  do {
    auto next = jobs.list(job_state::waiting, page.next, out == remaining_jobs::none ? 1 : 1'000);
    if (!next)
      return remaining_jobs::pending;
    page = std::move(*next);
    for (const auto& each : page.jobs) {
      if (each.attempts < attempts_max || each.due_ms <= now_ms)
        return remaining_jobs::pending;
      out = remaining_jobs::only_failing;
    }
  } while (!page.next.empty());
  return out;
}

/// Blocks until a signal arrives, a fatal error occurs, or, with `--once`, no job is pending.
/// Returns whether `--once` leaves failing jobs in the queue.
bool wait_for_stop_condition(call& context, queue& jobs, job_runner& runner,
                             const termination_signals& signals) {
  const bool once = context.given().has("once");
  const auto attempts_max = context.given().has("max-attempts") ? UINT32_MAX : awaited_attempts_max;
  auto next_check = monotonic_clock::now();
  while (signals.wait(worker_poll_interval).signal == 0 && !runner.fatal_error()) {
    if (!once || runner.running_job_count() != 0 || monotonic_clock::now() < next_check)
      continue;
    if (const auto left = find_remaining_jobs(jobs, attempts_max); left != remaining_jobs::pending)
      return left == remaining_jobs::only_failing;
    next_check = monotonic_clock::now() + empty_queue_check_interval;
  }
  return false;
}

/// Exits immediately when the cluster doesn't accept job results. Destructors are skipped because
/// they would block. Other workers rerun the jobs after this process's lease expires.
[[noreturn]] void exit_without_draining(call& context) {
  const int code = context.fail(make_error(
    errc::unreachable, "The cluster accepts no results, so completed jobs may run again."));
  context.around().out.flush();
  std::_Exit(code);
}

/// Stops taking jobs, and waits for the running jobs to finish. If another termination signal
/// arrives meanwhile, terminates the running commands.
void drain_workers(call& context, queue_workers& workers, job_runner& runner,
                   const termination_signals& signals) {
  const auto drained = platform::call_on_new_thread("q.drain", [&] { workers.drain(); });
  auto last_run = monotonic_clock::now();
  while (drained.wait_for(milliseconds{10}) != std::future_status::ready) {
    runner.set_draining();
    if (signals.wait(worker_poll_interval).signal != 0)
      runner.terminate_commands();
    if (runner.running_job_count() != 0)
      last_run = monotonic_clock::now();
    else if (monotonic_clock::now() - last_run > job_result_flush_timeout)
      exit_without_draining(context);
  }
}

result<std::uint64_t> parse_count_option(const invocation& given, const std::string& name,
                                         std::uint64_t fallback, std::uint64_t maximum) {
  const auto typed = given.value(name);
  auto number = typed ? parse_number(*typed, 1, maximum) : result<std::uint64_t>{fallback};
  if (!number)
    return make_error(errc::invalid_argument, "--" + name + ": " + number.error().message);
  return number;
}

result<work_options> parse_worker_options(const invocation& given) {
  work_options out;
  const auto attempts = parse_count_option(given, "max-attempts", out.attempts_max, 1'000);
  const auto crashes = parse_count_option(given, "max-crashes", out.crashes_max, 1'000);
  if (!attempts || !crashes)
    return attempts ? crashes.error() : attempts.error();
  const auto timeout = parse_duration_option(given, "job-timeout", out.timeout);
  const auto retention = parse_duration_option(given, "keep-failed", out.failed_retention);
  if (!timeout || !retention)
    return timeout ? retention.error() : timeout.error();
  out.attempts_max = static_cast<std::uint32_t>(*attempts);
  out.crashes_max = static_cast<std::uint32_t>(*crashes);
  out.timeout = *timeout;
  out.failed_retention = *retention;
  return out;
}

int run_queue_worker(call& context) {
  const auto concurrency = parse_count_option(context.given(), "concurrency", 1,
                                              concurrent_commands_max);
  if (!concurrency)
    return context.fail(concurrency.error());
  const auto permanent_exit_code = parse_count_option(context.given(), "permanent-exit-code", 0,
                                                      255);
  if (!permanent_exit_code)
    return context.fail(permanent_exit_code.error());
  const auto refusal_exit_code = parse_count_option(context.given(), "refusal-exit-code", 0, 255);
  if (!refusal_exit_code)
    return context.fail(refusal_exit_code.error());
  if (*refusal_exit_code != 0 && *refusal_exit_code == *permanent_exit_code)
    return context.misuse("--refusal-exit-code and --permanent-exit-code must differ.");
  auto options = parse_worker_options(context.given());
  if (!options)
    return context.fail(options.error());
  fork_if_pid_1();
  const termination_signals signals{true};
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  if (const auto usable = check_executable(context.given().operands[1]); !usable)
    return context.fail(usable.error());
  context.take_any_time();
  queue jobs{(*cluster)->client(), context.given().operands[0]};
  job_runner runner{context, static_cast<int>(*permanent_exit_code),
                    static_cast<int>(*refusal_exit_code)};
  options->on_problem = [&runner](const error& problem) { runner.warn(problem); };
  options->on_attempt_ended = [&runner](const attempt_report& x) { runner.print_attempt(x); };
  auto workers = jobs.work(
    *concurrency, [&runner](const job& x) { return runner.run(x); }, *options);
  if (!workers)
    return context.fail(workers.error());
  const bool leaves_failing_jobs = wait_for_stop_condition(context, jobs, runner, signals);
  drain_workers(context, *workers, runner, signals);
  if (const auto fatal = runner.fatal_error())
    return context.fail(*fatal);
  if (leaves_failing_jobs) {
    runner.warn(
      {errc::handler_failed, "Jobs that keep failing stay in the queue for later attempts."});
    return exit_failed;
  }
  return context.given().has("once") && runner.has_permanent_failure() ? exit_failed : exit_ok;
}

} // namespace

void add_queue_work_subcommand(verb_table& to) {
  to.push_back(
    {"queue work",
     "QUEUE COMMAND...",
     2,
     1'000,
     "run a worker: execute a command for each job",
     "COMMAND gets the job's value on standard input. Its environment has QUORATE_JOB (the job's "
     "name), QUORATE_ATTEMPT (from 1) and QUORATE_TOKEN (a fencing token, which increases with "
     "each attempt). If COMMAND exits with code 0, the job is done, and its output is recorded "
     "unless it exceeds 1 MiB. Otherwise the job is retried with exponential backoff, starting at about a "
     "second. After the last attempt it moves to the failed (dead-letter) list, with the end of "
     "its standard error as the reason.\n"
     "Execution is at-least-once: if a worker crashes, stalls or is partitioned, another worker "
     "takes its jobs when its --process-ttl expires. docs/queues.md shows how to guard against "
     "duplicates.\n"
     "SIGTERM or Ctrl-C shuts down gracefully: the worker takes no more jobs, and exits when the "
     "running jobs finish. A second signal terminates their commands, which counts as an "
     "attempt. The command of a cancelled, lost or timed-out job gets SIGTERM, and SIGKILL 10 "
     "seconds later. The worker exits if COMMAND can't be executed.\n"
     "Prints one line per attempt: done, refused or failed once the cluster has recorded the "
     "outcome, or lost if the job was cancelled or the lease expired before that. Put '--' "
     "before a COMMAND that has options.",
     {{"queue work mails -- ./send_mail --fast", "one job at a time, until a signal arrives"},
      {"queue work images --concurrency 4 ./make_thumbnail", "four at a time"},
      {"queue work mails --once ./send_mail", "exit when the queue is empty"}},
     with_connection(
       {with_value("concurrency", "N", "the number of concurrent jobs, up to 100; default 1"),
        with_value(
          "max-attempts", "N",
          "attempts before a job moves to the failed list, up to 1,000; default 500, which take two to three days"),
        with_value("max-crashes", "N",
                   "worker crashes before a job moves to the failed list, up to 1,000; default 5"),
        with_value("job-timeout", "DURATION",
                   "the time limit of an attempt, unless the job has its own; default none"),
        with_value("permanent-exit-code", "N",
                   "the exit code that moves a job to the failed list without a retry"),
        with_value("refusal-exit-code", "N",
                   "the exit code that refuses a job: it is done, and the output is the reason"),
        with_value(
          "keep-failed", "DURATION",
          "how long a job stays in the failed list; default 0s: until it is retried or removed"),
        with_value(
          "once", "",
          "exit when no job is left, including delayed jobs and those of other workers; exit "
          "with code 1 if a job failed permanently here; without --max-attempts, also if only jobs "
          "are left that have failed 10 times and aren't due")}),
     run_queue_worker});
}

} // namespace quorate::app
