// The records that the simulated kernel keeps of hosts, processes and threads.
#pragma once

#include "quorate/testing/simulation.hpp"
#include "simulation/kernel/thread_stacks.hpp"
#include "simulation/kernel/time.hpp"

#include <pthread.h>
#include <semaphore.h>

#include <array>
#include <csignal>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::simulated {

using testing::process_failure;

class file;

/// The due time, and a sequence number that breaks ties.
using timer_id = std::pair<nanos, std::uint64_t>;

/// Bit `n - 1` stands for signal `n`.
using signal_bits = std::uint64_t;
using signal_actions = std::array<struct sigaction, NSIG>;

/// One run of a program. A restart creates a new record.
struct process_state {
  pid_t id = 0;
  signal_actions actions{};
  signal_bits pending_signals = 0; ///< All threads block these signals.
  std::vector<std::weak_ptr<file>> signal_files;
  int fatal_signal = 0; ///< A signal such as SIGSEGV, while its handler runs.
  timer_id alarm{forever, 0};
  nanos alarm_interval{};
  bool is_stop_requested = false; ///< `wait_for_stop` waits on this member's address.
  std::string locals;             ///< See `process_locals`.
};

/// A machine, which runs one process at a time.
struct host {
  std::string name;
  std::uint32_t address = 0; ///< IPv4, in host byte order.
  nanos paused_until{};
  bool has_power = true;
  process_state* process = nullptr; ///< The latest process; null before the first start.
  std::set<process_failure> allowed{};
  nanos wall_error{}; ///< How far this machine's wall clock is ahead of the others.
};

/// Whether signal handlers ran during a wait, and whether all of them have SA_RESTART.
enum class interruption : std::uint8_t { none, restartable, final };

struct thread;
using thread_filter = std::function<bool(const thread&)>;

struct thread {
  std::uint64_t id = 0;
  host* owner = nullptr;
  std::function<void*()> body;
  pthread_t handle{};
  thread_stack stack;
  pid_t real_id = 0;
  sem_t may_run{};
  const void* channel = nullptr; ///< The address that the thread waits on.
  /// Selects the threads that hold the lock which this thread waits for, or the joined thread.
  const thread_filter* waits_for = nullptr;
  timer_id timeout{};
  int locks_held = 0;
  std::vector<const void*> rwlocks_held;
  /// One function per running one-time initializer, which lets another process repeat it.
  std::vector<std::function<void()>> initializers;
  signal_bits blocked_signals = 0;
  signal_bits pending_signals = 0;
  signal_bits awaited_signals = 0; ///< The set of `sigwait`.
  interruption last_wait = interruption::none;
  int destructor_rounds = 0;
  bool has_timed_out = false;
  bool is_suspended = false; ///< The thread would be ready, but its process is paused.
  bool is_detached = false;
  bool is_finished = false;
  bool is_killed = false;

  bool is_alive() const noexcept {
    return !is_finished && !is_killed;
  }
};

} // namespace quorate::simulated
