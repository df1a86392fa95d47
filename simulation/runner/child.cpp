#include "simulation/runner/child.hpp"

#include "simulation/runner/heap.hpp"
#include "simulation/runner/watchdog.hpp"

#include <execinfo.h>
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
void optimize_thread_switches(int cpu) {
  cpu_set_t cpus;
  CPU_ZERO(&cpus);
  CPU_SET(cpu < 0 ? ::sched_getcpu() : cpu, &cpus);
  ::sched_setaffinity(0, sizeof cpus, &cpus);
  const sched_param priority{};
  ::sched_setscheduler(0, SCHED_BATCH, &priority);
}

std::vector<int> usable_cpus() {
  cpu_set_t allowed;
  if (::sched_getaffinity(0, sizeof allowed, &allowed) != 0)
    return {-1};
  std::vector<int> cpus;
  for (int cpu = 0; cpu < CPU_SETSIZE; ++cpu)
    if (CPU_ISSET(cpu, &allowed))
      cpus.push_back(cpu);
  return cpus;
}

void prepare_child(pid_t parent, int output, int cpu) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent)
    ::_exit(1);
  ::dup2(output, STDOUT_FILENO);
  ::dup2(output, STDERR_FILENO);
  ::close(output);
  void* frame = nullptr;
  ::backtrace(&frame, 1); // The first call loads a library, which a signal handler must not do.
  static_cast<void>(std::setvbuf(stdout, nullptr, _IONBF, 0));
  normalize_heap();
  ::mallopt(M_PERTURB, 0xa5); // Makes more uses of freed or uninitialized memory fail.
  rlimit limit{};
  ::setrlimit(RLIMIT_CORE, &limit); // Shrinking repeats a crash many times.
  ::getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = limit.rlim_max; // All simulated processes share this limit.
  ::setrlimit(RLIMIT_NOFILE, &limit);
  optimize_thread_switches(cpu);
}

void keep_tail(std::string& output) {
  output.erase(0, output.size() - std::min(output.size(), output_bytes_max));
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
  outcome.faults_injected = record.faults_injected;
  outcome.exits = record.exits;
  outcome.dead_letters = record.dead_letters;
  outcome.handler_exceptions = record.handler_exceptions;
  outcome.frames.assign(record.frames.begin(),
                        std::find(record.frames.begin(), record.frames.end(), nullptr));
}

} // namespace

class child_pool::child {
public:
  /// The new child closes the pipes of its `siblings`, so that every run has the same descriptors.
  child(run_request request, int assigned_cpu, const std::deque<std::unique_ptr<child>>& siblings)
    : cpu(assigned_cpu),
      request_(std::move(request)) {
    auto* memory = ::mmap(nullptr, sizeof(run_record), PROT_READ | PROT_WRITE,
                          MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory != MAP_FAILED)
      record_.reset(new (memory) run_record);
    std::array<int, 2> ends{};
    if (record_ == nullptr || ::pipe2(ends.data(), O_CLOEXEC) != 0) {
      outcome = system_failure(record_ == nullptr ? "mmap" : "pipe");
      return;
    }
    std::cout.flush(); // The child would write buffered output again.
    static_cast<void>(std::fflush(nullptr));
    const auto parent = ::getpid();
    id_ = ::fork();
    if (id_ == 0) {
      for (const auto& sibling : siblings)
        if (sibling->is_running())
          ::close(sibling->pipe);
      ::close(ends[0]);
      prepare_child(parent, ends[1], cpu);
      run_scenario(request_, *record_);
    }
    if (id_ < 0) {
      outcome = system_failure("fork");
      ::close(ends[0]);
    } else {
      pipe = ends[0];
      guard_.emplace(id_, *record_, request_.options);
    }
    ::close(ends[1]);
  }
  child(const child&) = delete;
  child& operator=(const child&) = delete;
  ~child() {
    if (is_running())
      reap();
  }

  bool is_running() const noexcept {
    return pipe >= 0;
  }

  /// Collects output, and completes `outcome` if the child has exited or the watchdog finds a
  /// problem.
  void follow(bool is_readable) {
    if (is_readable) {
      std::array<char, 16'384> buffer{};
      const auto count = ::read(pipe, buffer.data(), buffer.size());
      if (count == 0)
        return finish(watchdog::verdict::healthy);
      outcome.output.append(buffer.data(), std::max<ssize_t>(count, 0));
      if (outcome.output.size() > 2 * output_bytes_max)
        keep_tail(outcome.output);
    }
    if (std::chrono::steady_clock::now() < next_check_)
      return;
    if (const auto found = guard_->check(); found != watchdog::verdict::healthy)
      return finish(found);
    next_check_ = std::chrono::steady_clock::now() + watchdog::interval;
  }

  const int cpu;
  int pipe = -1;
  run_outcome outcome;

private:
  /// Returns the child's status.
  int reap() {
    ::kill(id_, SIGKILL); // Doesn't change the status of a child that is already exiting.
    int status = 0;
    rusage usage{};
    while (::wait4(id_, &status, 0, &usage) < 0 && errno == EINTR) {
      // nop
    }
    ::close(std::exchange(pipe, -1));
    for (const auto& time : {usage.ru_utime, usage.ru_stime})
      outcome.cpu_time += time.tv_sec * 1s + time.tv_usec * 1us;
    return status;
  }

  void finish(watchdog::verdict verdict) {
    const int status = reap();
    keep_tail(outcome.output);
    auto& record = *record_;
    if (!record.is_finished && verdict != watchdog::verdict::healthy) {
      record.failure = failure_kind::stall;
      record.reason.assign(guard_->explain(verdict));
    } else if (!record.is_finished) {
      record.failure = failure_kind::crash;
      record.reason.assign(
        "Process " + record.running_process.str() + " crashed: "
        + (WIFSIGNALED(status) ? ::strsignal(WTERMSIG(status)) : "it ended the real process")
        + '.');
    } else if (!record.failure && WIFEXITED(status) && WEXITSTATUS(status) != 0) {
      record.failure = failure_kind::crash;
      record.reason.assign("A tool such as valgrind found errors, and set the exit code "
                           + std::to_string(WEXITSTATUS(status)) + '.');
    }
    if (record.failure)
      record.add_event("the seed fails");
    read_record(record, request_.faults, outcome);
  }

  const run_request request_;
  std::unique_ptr<run_record, unmap_record> record_;
  pid_t id_ = -1;
  std::optional<watchdog> guard_;
  std::chrono::steady_clock::time_point next_check_ = std::chrono::steady_clock::now()
                                                      + watchdog::interval;
};

child_pool::child_pool(std::size_t jobs, request_source next_request)
  : next_request_(std::move(next_request)),
    idle_cpus_(usable_cpus()) {
  if (jobs != 0 && jobs != idle_cpus_.size())
    idle_cpus_.assign(jobs, -1);
  children_max_ = 8 * idle_cpus_.size(); // Bounds the outcomes that wait for a slow seed.
}

child_pool::~child_pool() = default;

run_outcome child_pool::next_outcome() {
  while (children_.empty() || children_.front()->is_running()) {
    start_children();
    follow_children();
  }
  auto outcome = std::move(children_.front()->outcome);
  children_.pop_front();
  return outcome;
}

void child_pool::start_children() {
  while (!idle_cpus_.empty() && children_.size() < children_max_) {
    auto request = next_request_();
    if (!request)
      return;
    children_.push_back(std::make_unique<child>(std::move(*request), idle_cpus_.back(), children_));
    if (children_.back()->is_running())
      idle_cpus_.pop_back();
  }
}

void child_pool::follow_children() {
  std::vector<pollfd> pipes;
  pipes.reserve(children_.size());
  for (const auto& each : children_)
    pipes.push_back({each->pipe, POLLIN, 0});
  ::poll(pipes.data(), pipes.size(), watchdog::interval.count());
  for (std::size_t i = 0; i < pipes.size(); ++i) {
    if (!children_[i]->is_running())
      continue;
    children_[i]->follow(pipes[i].revents != 0);
    if (!children_[i]->is_running())
      idle_cpus_.push_back(children_[i]->cpu);
  }
}

run_outcome run_in_child(const run_request& request) {
  std::optional<run_request> pending{request};
  return child_pool{1,
                    [&pending] {
                      auto next = pending;
                      pending.reset();
                      return next;
                    }}
    .next_outcome();
}

} // namespace quorate::simulated
