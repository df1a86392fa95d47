#include "simulation/runner/watchdog.hpp"

#include <filesystem>
#include <fstream>
#include <utility>

namespace quorate::simulated {

watchdog::watchdog(pid_t child, const run_record& record,
                   const testing::simulation_options& options)
  : child_(child),
    record_(record),
    stall_limit_(saturate(options.stall_limit)),
    cpu_limit_(saturate(options.cpu_limit)) {
  // nop
}

watchdog::verdict watchdog::check() {
  clockid_t clock{};
  timespec reading{};
  if (::clock_getcpuclockid(child_, &clock) != 0 || ::clock_gettime(clock, &reading) != 0)
    return verdict::healthy; // The child has just exited.
  const auto cpu = reading.tv_sec * 1s + nanos{reading.tv_nsec};
  const bool was_idle = cpu - std::exchange(cpu_at_check_, cpu) < interval / 20;
  if (cpu > cpu_limit_)
    return verdict::over_budget;
  if (const auto progress = record_.progress.load(); progress != last_progress_) {
    last_progress_ = progress;
    cpu_at_progress_ = cpu;
    blocked_time_ = {};
  } else if (was_idle && !has_active_thread()) {
    blocked_time_ += interval;
  }
  if (cpu - cpu_at_progress_ > stall_limit_)
    return verdict::spinning;
  return blocked_time_ > stall_limit_ ? verdict::blocked : verdict::healthy;
}

/// Returns whether a thread is runnable, waits for a disk, or is stopped by a debugger.
bool watchdog::has_active_thread() const {
  std::error_code problem;
  std::filesystem::directory_iterator task{"/proc/" + std::to_string(child_) + "/task", problem};
  for (; !problem && task != end(task); task.increment(problem)) {
    std::string status;
    std::getline(std::ifstream{task->path() / "stat"}, status);
    const auto name_end = status.rfind(") ");
    if (name_end != std::string::npos && status[name_end + 2] != 'S' && status[name_end + 2] != 'Z')
      return true;
  }
  return false;
}

std::string watchdog::explain(verdict found) const {
  if (found == verdict::over_budget)
    return "The seed used more than " + seconds_text(cpu_limit_)
           + " of CPU time (simulation_options::cpu_limit). Look for a thread that polls without sleeping.";
  const auto subject = "A thread of process " + record_.running_process.str();
  if (found == verdict::spinning)
    return subject + " is spinning: it used " + seconds_text(stall_limit_)
           + " of CPU time without waiting (simulation_options::stall_limit). Only one thread runs at a time, so a busy loop must sleep or yield.";
  return subject + " was blocked for " + seconds_text(stall_limit_)
         + " in a system call that isn't simulated, such as a read from a real pipe or a file lock (simulation_options::stall_limit).";
}

} // namespace quorate::simulated
