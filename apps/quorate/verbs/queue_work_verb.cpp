// `queue work`: a command does the jobs of a queue.
#include "quorate/queue.hpp"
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
using monotonic = std::chrono::steady_clock;

/// Each has up to seven files while it begins, and a process mostly may have 1,024.
constexpr std::uint64_t commands_max = 100;
/// How often signals and the end of the last command are looked at.
constexpr milliseconds look_for_signals_every{100};
/// How often a worker without jobs asks whether any is left.
constexpr milliseconds look_for_jobs_every{500};
/// For the cluster to take the results of the last commands: as long as another leader takes, and
/// more.
constexpr std::chrono::seconds time_to_record{15};

/// Runs the command for each job, and says how it ended.
///
/// Thread safety: all methods may be called from any thread.
class job_runner {
public:
  job_runner(call& in, std::uint32_t attempts_max, int permanent_exit_code)
    : in_(in),
      attempts_max_(attempts_max),
      permanent_exit_code_(permanent_exit_code) {
    const auto& words = in.given().operands;
    words_.assign(words.begin() + 1, words.end());
  }

  result<std::string> run(const job& x) {
    ++running_;
    job_command command;
    command.words = words_;
    command.environment = {{"QUORATE_ATTEMPT", std::to_string(x.attempt)},
                           {"QUORATE_TOKEN", std::to_string(x.token.value)},
                           {"QUORATE_CLAIM", x.still_claimed.keys.from}};
    if (x.name.find('\0') == std::string::npos) // Else no variable can hold it.
      command.environment.emplace_back("QUORATE_JOB", x.name);
    command.input = x.value;
    command.may_go_on = [&] { return !must_end_ && x.is_wanted(); };
    command.on_errors = [this](std::string_view bytes) {
      const std::lock_guard guard{mutex_};
      in_.around().err << bytes << std::flush;
    };
    command.permanent_exit_code = permanent_exit_code_;
    command.on_unusable = [this](const error& reason) { stop_worker(reason); };
    const auto started = monotonic::now();
    auto done = run_job_command(command);
    // The worker's clock for the timeout has started slightly earlier.
    const bool has_timed_out = !x.is_wanted() && x.timeout.count() != 0
                               && monotonic::now() - started + look_for_signals_every >= x.timeout;
    if (has_timed_out)
      done = make_error(errc::deadline_exceeded, "it timed out after " + duration_text(x.timeout));
    tell(x, done, !x.is_wanted() && !has_timed_out);
    --running_;
    return done;
  }

  void warn(const error& problem) {
    const std::lock_guard guard{mutex_};
    in_.around().err << "quorate queue work: "
                     << printable(problem.message.empty() ? std::string{sentence(problem.code)}
                                                          : problem.message)
                     << std::endl;
  }
  /// Why the command can't be executed any more, if that has happened.
  std::optional<error> fatal_error() {
    const std::lock_guard guard{mutex_};
    return fatal_error_;
  }
  void set_draining() noexcept {
    is_draining_ = true;
  }

  /// Commands under way get SIGTERM, and SIGKILL later.
  void end_commands() noexcept {
    must_end_ = true;
  }
  std::size_t running() const noexcept {
    return running_;
  }
  /// A job had its last attempt here, in vain.
  bool has_put_aside() const noexcept {
    return has_put_aside_;
  }

private:
  /// Keeps the job's slot occupied until the worker drains, so that no other job loses an attempt.
  void stop_worker(const error& reason) {
    {
      const std::lock_guard guard{mutex_};
      fatal_error_ = reason;
    }
    do
      std::this_thread::sleep_for(look_for_signals_every);
    while (!is_draining_);
  }

  void tell(const job& x, const result<std::string>& done, bool is_lost) {
    const std::string how = is_lost ? "lost" : done ? "done" : "failed";
    const bool has_failed = !is_lost && !done;
    const auto& cause = has_failed ? done.error().message : how;
    const auto summary = cause.substr(0, cause.find('\n'));
    if (has_failed && (x.attempt >= attempts_max_ || done.error().code == errc::job_rejected))
      has_put_aside_ = true;
    json_object body;
    put_bytes(body, "name", x.name);
    body["attempt"] = x.attempt;
    body["token"] = x.token.value;
    body["outcome"] = how;
    if (has_failed)
      body["why"] = summary;
    const std::lock_guard guard{mutex_};
    // Nobody may read that; the jobs are done all the same.
    static_cast<void>(
      in_.tell("cli-queue-attempt", std::move(body),
               how + ' ' + rest_of_line(x.name) + (has_failed ? ": " + summary : "") + '\n'));
  }

  call& in_;
  const std::uint32_t attempts_max_;
  const int permanent_exit_code_;
  std::vector<std::string> words_;
  std::atomic<bool> is_draining_{false};
  std::atomic<bool> must_end_{false};
  std::atomic<bool> has_put_aside_{false};
  std::atomic<std::size_t> running_{0};
  std::mutex mutex_; ///< Guards the output streams and the following member.
  std::optional<error> fatal_error_;
};

/// False also if nobody can say.
bool is_empty(queue& jobs) {
  job_page page;
  do {
    auto next = jobs.list(job_state::waiting, page.next, 1);
    if (!next || !next->jobs.empty())
      return false;
    page = std::move(*next);
  } while (!page.next.empty());
  return true;
}

/// Until a signal comes, or with `--once` no job is left.
void work_on(call& in, queue& jobs, job_runner& runner, const held_endings& endings) {
  const bool once = in.given().has("once");
  auto asks_at = monotonic::now();
  while (endings.wait(look_for_signals_every).signal == 0 && !runner.fatal_error()) {
    if (!once || runner.running() != 0 || monotonic::now() < asks_at)
      continue;
    if (is_empty(jobs))
      return;
    asks_at = monotonic::now() + look_for_jobs_every;
  }
}

/// Where the cluster takes no results: what waits for it would wait on, so nothing is ended in
/// order. Others do these jobs when the process's lease is over.
[[noreturn]] void end_without_cluster(call& in) {
  const int code = in.fail(make_error(
    errc::unreachable, "The cluster accepts no results, so completed jobs may run again."));
  in.around().out.flush();
  std::_Exit(code);
}

/// Takes no more jobs, and waits for those under way; a signal ends their commands.
void end_in_order(call& in, queue_workers& workers, job_runner& runner,
                  const held_endings& endings) {
  const auto drained = std::async(std::launch::async, [&] { workers.drain(); });
  auto last_run = monotonic::now();
  while (drained.wait_for(milliseconds{10}) != std::future_status::ready) {
    runner.set_draining();
    if (endings.wait(look_for_signals_every).signal != 0)
      runner.end_commands();
    if (runner.running() != 0)
      last_run = monotonic::now();
    else if (monotonic::now() - last_run > time_to_record)
      end_without_cluster(in);
  }
}

result<std::uint64_t> count_from(const invocation& given, const std::string& name,
                                 std::uint64_t preset, std::uint64_t most) {
  const auto typed = given.value(name);
  auto number = typed ? parse_number(*typed, 1, most) : result<std::uint64_t>{preset};
  if (!number)
    return make_error(errc::invalid_argument, "--" + name + ": " + number.error().message);
  return number;
}

result<work_options> work_options_from(const invocation& given) {
  work_options out;
  const auto attempts = count_from(given, "attempts", out.attempts_max, 1'000);
  const auto crashes = count_from(given, "crashes", out.crashes_max, 1'000);
  if (!attempts || !crashes)
    return attempts ? crashes.error() : attempts.error();
  const auto timeout = duration_option(given, "job-timeout", out.timeout);
  const auto retention = duration_option(given, "keep-failed", out.failed_retention);
  if (!timeout || !retention)
    return timeout ? retention.error() : timeout.error();
  out.attempts_max = static_cast<std::uint32_t>(*attempts);
  out.crashes_max = static_cast<std::uint32_t>(*crashes);
  out.timeout = *timeout;
  out.failed_retention = *retention;
  return out;
}

int do_jobs(call& in) {
  const auto concurrency = count_from(in.given(), "at-a-time", 1, commands_max);
  if (!concurrency)
    return in.fail(concurrency.error());
  const auto permanent_exit_code = count_from(in.given(), "permanent-exit-code", 0, 255);
  if (!permanent_exit_code)
    return in.fail(permanent_exit_code.error());
  auto options = work_options_from(in.given());
  if (!options)
    return in.fail(options.error());
  fork_if_init();
  const held_endings endings{true};
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  if (const auto usable = check_executable(in.given().operands[1]); !usable)
    return in.fail(usable.error());
  in.take_any_time();
  queue jobs{(*reached)->client(), in.given().operands[0]};
  job_runner runner{in, options->attempts_max, static_cast<int>(*permanent_exit_code)};
  options->on_problem = [&runner](const error& problem) { runner.warn(problem); };
  auto workers = jobs.work(
    *concurrency, [&runner](const job& x) { return runner.run(x); }, *options);
  if (!workers)
    return in.fail(workers.error());
  work_on(in, jobs, runner, endings);
  end_in_order(in, *workers, runner, endings);
  if (const auto fatal = runner.fatal_error())
    return in.fail(*fatal);
  return in.given().has("once") && runner.has_put_aside() ? exit_failed : exit_ok;
}

} // namespace

void add_queue_work_verb(verb_table& to) {
  to.push_back(
    {"queue work",
     "QUEUE COMMAND...",
     2,
     1'000,
     "run a worker: execute a command for each job",
     "COMMAND gets the job's value on standard input. Its environment has QUORATE_JOB (the job's "
     "name), QUORATE_ATTEMPT (from 1) and QUORATE_TOKEN (a fencing token, which increases with "
     "each attempt). If COMMAND exits with code 0, its output (up to 1 MiB) is recorded, and the "
     "job is done. Otherwise the job is retried with exponential backoff, starting at about a "
     "second. After the last attempt it moves to the failed (dead-letter) list, with the end of "
     "its standard error as the reason.\n"
     "Execution is at-least-once: if a worker crashes, stalls or is partitioned, another worker "
     "takes its jobs when its --work-lease expires. docs/queues.md shows how to guard against "
     "duplicates.\n"
     "SIGTERM or Ctrl-C shuts down gracefully: the worker takes no more jobs, and exits when the "
     "running jobs finish. A second signal terminates their commands, which counts as an "
     "attempt. The command of a cancelled, lost or timed-out job gets SIGTERM, and SIGKILL 10 "
     "seconds later. The worker exits if COMMAND can't be executed.\n"
     "Prints one line per finished attempt. Put '--' before a COMMAND that has options.",
     {{"queue work mails -- ./send_mail --fast", "one job at a time, until a signal arrives"},
      {"queue work images --at-a-time 4 ./make_thumbnail", "four at a time"},
      {"queue work mails --once ./send_mail", "exit when the queue is empty"}},
     with_connection(
       {with_value("at-a-time", "N",
                   "the number of concurrent jobs, up to 100; default 1; also --concurrency"),
        with_value("attempts", "N",
                   "attempts before a job moves to the failed list, up to 1,000; default 10"),
        with_value("crashes", "N",
                   "worker crashes before a job moves to the failed list, up to 1,000; default 5"),
        with_value("job-timeout", "DURATION",
                   "the time limit of an attempt, unless the job has its own; default none"),
        with_value("permanent-exit-code", "N",
                   "the exit code that moves a job to the failed list without a retry"),
        with_value("keep-failed", "DURATION",
                   "how long a job stays in the failed list; 0s: forever; default 30d"),
        with_value(
          "once", "",
          "exit when no job is left, including delayed jobs and those of other workers; exit "
          "with code 1 if a job failed permanently here")}),
     do_jobs});
}

} // namespace quorate::app
