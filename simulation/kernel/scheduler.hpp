// Runs real threads one at a time, in a seeded order. Virtual time advances, and timers fire, only
// when no thread is ready. Faults are timers, so they never interrupt a critical section that
// doesn't block: simulated processes share the locks of static objects.
//
// Thread safety: only the running thread calls, inside a `system_call`. That holds for the whole
// simulated kernel.
#pragma once

#include "simulation/kernel/random_stream.hpp"
#include "simulation/kernel/run_record.hpp"

#include <pthread.h>
#include <semaphore.h>

#include <functional>
#include <list>
#include <map>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace quorate::simulated {

/// A machine, which runs one process at a time.
struct host {
  std::string name;
  std::uint32_t address = 0; ///< IPv4, in host byte order.
  nanos paused_until{};
  bool has_power = true;
  char sigterm = 0; ///< Threads in `sigwait` wait on this member's address.
};

/// The due time, and a sequence number that breaks ties.
using timer_id = std::pair<nanos, std::uint64_t>;

struct thread {
  std::uint64_t id = 0;
  host* owner = nullptr;
  std::function<void*()> body;
  pthread_t handle{};
  pid_t real_id = 0;
  sem_t may_run{};
  const void* channel = nullptr; ///< The address that the thread waits on.
  timer_id timeout{};
  int locks_held = 0;
  int destructor_rounds = 0;
  bool has_timed_out = false;
  bool is_suspended = false; ///< The thread would be ready, but its process is paused.
  bool is_detached = false;
  bool is_finished = false;
  bool is_killed = false;
};

/// Enters the simulated kernel. Converts to false outside a simulation, and inside another
/// `system_call`, so the kernel's own calls reach the real C library.
class system_call {
public:
  system_call() noexcept : was_simulated_(std::exchange(is_simulated_, false)) {
    // nop
  }
  system_call(const system_call&) = delete;
  system_call& operator=(const system_call&) = delete;
  ~system_call() {
    is_simulated_ = was_simulated_;
  }
  explicit operator bool() const noexcept {
    return was_simulated_;
  }

  /// After this call returns, the thread uses the real C library again.
  void stop_intercepting() noexcept {
    was_simulated_ = false;
  }
  /// From now on, the calling thread's calls of the C library are simulated.
  static void intercept_this_thread() noexcept {
    is_simulated_ = true;
  }

private:
  [[gnu::tls_model("initial-exec")]] static inline thread_local bool is_simulated_ = false;
  bool was_simulated_;
};

class scheduler {
public:
  /// Adopts the calling thread as the scenario's thread.
  scheduler(run_record& record, std::uint64_t seed, host& test_host, nanos time_limit);

  thread& running() noexcept {
    return *running_;
  }
  nanos now() const noexcept {
    return record_.now;
  }

  /// `action` must not block.
  timer_id call_at(nanos due, std::function<void()> action);
  timer_id call_after(nanos delay, std::function<void()> action) {
    return call_at(now() + delay, std::move(action));
  }
  void cancel(timer_id timer) {
    timers_.erase(timer);
  }
  /// Blocks until `action` has run as a timer. Never returns if `action` kills the caller.
  void call_when_idle(const std::function<void()>& action);

  /// Blocks until `channel` is woken, or returns false at the deadline.
  bool wait(const void* channel, nanos deadline = forever);
  void sleep(nanos duration);
  /// Wakes up to `count` random waiters, and returns their number.
  int wake(const void* channel, int count = INT32_MAX);
  /// May run other threads first, or delay the caller as a busy machine would.
  void preempt();
  /// Charges a little time for a call that doesn't block, so that polling loops let time advance.
  void charge_call();

  thread& spawn(host& owner, std::function<void*()> body, const pthread_attr_t* attributes);
  /// Waits for the thread to finish, frees it, and returns its result.
  void* join(thread& target);
  /// Returns null if no thread matches.
  thread* find(const std::function<bool(const thread&)>& matches);

  /// These two may only be called by timers.
  void pause(host& target, nanos duration);
  void kill(host& target);

private:
  static void* thread_main(void* argument);
  static void on_thread_exit(void* argument);
  thread& add_thread(host& owner);
  void stop_waiting(thread& waiter);
  void make_ready(thread& waiter);
  void fire_next_timer();
  void switch_threads();

  run_record& record_;
  random_stream random_;
  const nanos time_limit_;
  pthread_key_t exit_key_{};
  std::list<thread> threads_;
  thread* running_ = nullptr;
  std::vector<thread*> ready_;
  std::unordered_map<const void*, std::vector<thread*>> waiters_; ///< Never iterated.
  std::map<timer_id, std::function<void()>> timers_;
  std::uint64_t timers_created_ = 0;
  std::uint64_t threads_created_ = 0;
  std::uint64_t calls_since_idle_ = 0;
};

} // namespace quorate::simulated
