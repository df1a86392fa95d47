// Runs real threads one at a time, in a seeded order. Virtual time advances, and timers fire, only
// when no thread is ready. Faults are timers, so they never interrupt a critical section that
// doesn't block: simulated processes share the locks of static objects.
//
// Thread safety: only the running thread calls, inside a `system_call`. That holds for the whole
// simulated kernel.
#pragma once

#include "simulation/kernel/process_locals.hpp"
#include "simulation/kernel/random_stream.hpp"
#include "simulation/kernel/run_record.hpp"

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

namespace quorate::simulated {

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
  /// Leaves the kernel for the duration of `code`.
  template <class Code>
  static void run_user_code(Code code) {
    const system_call restores_kernel;
    intercept_this_thread();
    code();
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

  /// Blocks until `channel` is woken or a signal arrives, or returns false at the deadline. Runs
  /// the signal handlers, and sets `thread::last_wait`.
  bool wait(const void* channel, nanos deadline = forever);
  /// Waits without a deadline for an action of the selected threads, and reports a deadlock if one
  /// of them waits for the caller.
  void wait_for_threads(const void* channel, const thread_filter& blockers);
  void sleep(nanos duration);
  /// Ends the current wait of a thread.
  void interrupt(thread& target);
  /// Wakes up to `count` random waiters, and returns their number.
  int wake(const void* channel, int count = INT32_MAX);
  /// May run other threads first, or delay the caller as a busy machine would.
  void preempt();
  /// May let all other ready threads run until they wait. No time passes.
  void yield_sometimes();
  /// Returns the time of a spurious wakeup for a wait that starts now, which is usually `forever`.
  nanos draw_spurious_wakeup();
  /// Charges a little time for a call that doesn't block, so that polling loops let time advance.
  void charge_call();

  /// Gives the host a new process, without threads.
  process_state& add_process(host& owner);
  /// Sets a signal's action in all current and future processes.
  void set_action_everywhere(int number, const struct sigaction& action);
  thread& spawn(host& owner, std::function<void*()> body, const pthread_attr_t* attributes);
  /// Waits for the thread to finish, frees it, and returns its result.
  void* join(thread& target);
  /// Returns null if no thread matches.
  thread* find(const thread_filter& matches);

  /// These two may only be called by timers.
  void pause(host& target, nanos duration);
  void kill(host& target);

private:
  static void* thread_main(void* argument);
  static void on_thread_exit(void* argument);
  thread& add_thread(host& owner);
  int start_real_thread(thread& added, const pthread_attr_t* requested);
  bool waits_for_itself(const thread& waiter) const;
  void stop_waiting(thread& waiter);
  void make_ready(thread& waiter);
  void fire_next_timer();
  void switch_threads();

  run_record& record_;
  random_stream random_;
  const nanos time_limit_;
  pthread_key_t exit_key_{};
  signal_actions initial_actions_{};
  std::deque<process_state> processes_;
  process_locals locals_;
  thread_stacks stacks_;
  std::list<thread> threads_;
  thread* running_ = nullptr;
  std::vector<thread*> ready_;
  std::vector<thread*> yielding_; ///< These threads become ready when no other thread is.
  std::unordered_map<const void*, std::vector<thread*>> waiters_; ///< Never iterated.
  std::map<timer_id, std::function<void()>> timers_;
  std::uint64_t timers_created_ = 0;
  std::uint64_t threads_created_ = 0;
  std::uint64_t calls_since_idle_ = 0;
};

} // namespace quorate::simulated
