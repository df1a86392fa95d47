#include "simulation/runner/child.hpp"

#include "simulation/runner/watchdog.hpp"

#include <fcntl.h>
#include <malloc.h>
#include <poll.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstring>
#include <iostream>

namespace quorate::simulated {

namespace {

constexpr std::size_t output_bytes_max = std::size_t{1} << 20;

struct unmap_record {
  void operator()(run_record* record) const noexcept {
    ::munmap(record, sizeof *record);
  }
};

run_outcome system_failure(const char* function) {
  run_outcome outcome;
  outcome.failure = failure_kind::usage;
  outcome.reason = std::string{"The simulation can't start: "} + function + ": "
                   + std::strerror(errno) + '.';
  return outcome;
}

/// Only one thread runs at a time, and switching is several times faster on one CPU and without
/// wakeup preemption. Failures only cost speed.
void optimize_thread_switches() {
  cpu_set_t cpus;
  CPU_ZERO(&cpus);
  CPU_SET(::sched_getcpu(), &cpus);
  ::sched_setaffinity(0, sizeof cpus, &cpus);
  const sched_param priority{};
  ::sched_setscheduler(0, SCHED_BATCH, &priority);
}

void prepare_child(pid_t parent, int output) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent)
    ::_exit(1);
  ::dup2(output, STDOUT_FILENO);
  ::dup2(output, STDERR_FILENO);
  static_cast<void>(std::setvbuf(stdout, nullptr, _IONBF, 0));
  ::mallopt(M_PERTURB, 0xa5); // Makes more uses of freed or uninitialized memory fail.
  rlimit limit{};
  ::setrlimit(RLIMIT_CORE, &limit); // Shrinking repeats a crash many times.
  ::getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = limit.rlim_max; // All simulated processes share this limit.
  ::setrlimit(RLIMIT_NOFILE, &limit);
  optimize_thread_switches();
}

void keep_tail(std::string& output) {
  output.erase(0, output.size() - std::min(output.size(), output_bytes_max));
}

/// Collects the child's output until the child exits, or the watchdog finds a problem.
watchdog::verdict follow_child(int pipe, watchdog& guard, std::string& output) {
  using clock = std::chrono::steady_clock;
  std::array<char, 16'384> buffer{};
  for (auto next_check = clock::now() + watchdog::interval;;) {
    pollfd readable{pipe, POLLIN, 0};
    if (::poll(&readable, 1, watchdog::interval.count()) > 0) {
      const auto count = ::read(pipe, buffer.data(), buffer.size());
      if (count == 0)
        return watchdog::verdict::healthy;
      output.append(buffer.data(), std::max<ssize_t>(count, 0));
      if (output.size() > 2 * output_bytes_max)
        keep_tail(output);
    }
    if (clock::now() < next_check)
      continue;
    if (const auto found = guard.check(); found != watchdog::verdict::healthy)
      return found;
    next_check = clock::now() + watchdog::interval;
  }
}

void read_record(const run_record& record, const fault_selection& selection, run_outcome& outcome) {
  outcome.failure = record.failure;
  outcome.reason = record.reason.str();
  outcome.timeline = record.timeline();
  for (std::size_t number = 1; number <= record.faults_due; ++number)
    if (!selection || selection->count(number) != 0)
      outcome.faults.insert(number);
  outcome.fingerprint = record.fingerprint;
  outcome.checkpoints.assign(record.checkpoints.begin(), record.checkpoints.end());
  outcome.virtual_time = record.now;
}

run_outcome await_child(pid_t child, int pipe, const run_request& request, run_record& record) {
  run_outcome outcome;
  watchdog guard{child, record, request.options};
  const auto verdict = follow_child(pipe, guard, outcome.output);
  keep_tail(outcome.output);
  ::kill(child, SIGKILL); // Doesn't change the status of a child that is already exiting.
  int status = 0;
  rusage usage{};
  while (::wait4(child, &status, 0, &usage) < 0 && errno == EINTR) {
    // nop
  }
  for (const auto& time : {usage.ru_utime, usage.ru_stime})
    outcome.cpu_time += time.tv_sec * 1s + time.tv_usec * 1us;
  if (!record.is_finished && verdict != watchdog::verdict::healthy) {
    record.failure = failure_kind::stall;
    record.reason.assign(guard.explain(verdict));
  } else if (!record.is_finished) {
    record.failure = failure_kind::crash;
    record.reason.assign(
      "Process " + record.running_process.str() + " crashed: "
      + (WIFSIGNALED(status) ? ::strsignal(WTERMSIG(status)) : "it ended the real process") + '.');
  }
  if (record.failure)
    record.add_event("the seed fails");
  read_record(record, request.faults, outcome);
  return outcome;
}

} // namespace

run_outcome run_in_child(const run_request& request) {
  auto* memory = ::mmap(nullptr, sizeof(run_record), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED)
    return system_failure("mmap");
  const std::unique_ptr<run_record, unmap_record> record{new (memory) run_record};
  std::array<int, 2> output{};
  if (::pipe2(output.data(), O_CLOEXEC) != 0)
    return system_failure("pipe");
  std::cout.flush(); // The child would write buffered output again.
  static_cast<void>(std::fflush(nullptr));
  const auto parent = ::getpid();
  const auto child = ::fork();
  if (child == 0) {
    prepare_child(parent, output[1]);
    run_scenario(request, *record);
  }
  ::close(output[1]);
  auto outcome = child < 0 ? system_failure("fork")
                           : await_child(child, output[0], request, *record);
  ::close(output[0]);
  return outcome;
}

} // namespace quorate::simulated
