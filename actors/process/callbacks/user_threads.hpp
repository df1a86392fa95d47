// Threads for user callbacks that may block.
#pragma once

#include "actors/process/process_exit.hpp"

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

namespace quorate::api {

/// A pool that grows when its threads are blocked, so that no task waits long. Starts threads
/// lazily.
///
/// Thread safety: all methods except `shut_down` may be called from any thread.
class thread_pool : public std::enable_shared_from_this<thread_pool> {
public:
  enum class thread_lifetime {
    persistent, ///< The eager threads run until `shut_down`, which must be called.
    transient   ///< Threads exit when idle, and keep the pool alive until then.
  };

  /// The pool starts up to `eager_threads` threads as soon as tasks are queued, and more only when
  /// all threads are blocked. One write can trigger thousands of watch callbacks, and a thread for
  /// each would cost more than the callbacks. After each `surplus_interval`, a persistent pool
  /// releases the additional threads that it didn't need in that interval.
  explicit thread_pool(thread_lifetime lifetime, std::size_t eager_threads = 4,
                       std::chrono::milliseconds surplus_interval = std::chrono::minutes{1})
    : is_persistent_(lifetime == thread_lifetime::persistent),
      eager_threads_max_(eager_threads),
      surplus_interval_(surplus_interval) {
    // nop
  }
  thread_pool(const thread_pool&) = delete;
  thread_pool& operator=(const thread_pool&) = delete;
  ~thread_pool();

  /// Queues `call`. After shutdown, returns false and leaves `call` untouched.
  bool run(std::function<void()>& call);
  /// Waits for all tasks and joins the threads. Only for persistent pools.
  void shut_down();
  /// Waits until all tasks have finished or the timeout expires.
  void wait_until_idle(std::chrono::milliseconds timeout);

private:
  std::thread make_thread(void (thread_pool::*body)());
  void start_worker(std::unique_lock<std::mutex>& lock);
  void wake_worker_and_unlock(std::unique_lock<std::mutex>& lock);
  bool wait_for_task(std::unique_lock<std::mutex>& lock);
  void worker_loop();
  void exit_worker(std::unique_lock<std::mutex>& lock);
  void wake_supervisor();
  bool wait_for_backlog(std::unique_lock<std::mutex>& lock);
  void release_surplus_workers_if_due();
  void supervisor_loop();

  const bool is_persistent_;
  const std::size_t eager_threads_max_;
  const std::chrono::milliseconds surplus_interval_;
  std::mutex mutex_; ///< Guards the members below.
  std::condition_variable task_added_;
  std::condition_variable became_idle_;
  std::deque<std::function<void()>> queued_tasks_;
  /// The worker threads to join at shutdown. Empty in a transient pool, which detaches its threads.
  std::vector<std::thread> threads_;
  /// The surplus worker that exited last. The next such worker joins this thread, or `shut_down`.
  std::thread released_thread_;
  std::size_t worker_count_ = 0; ///< Number of threads, excluding the supervisor.
  std::size_t idle_worker_count_ = 0;
  std::size_t needed_worker_count_ = 0;    ///< Idle persistent workers above this number exit.
  std::size_t peak_busy_worker_count_ = 0; ///< Within the current surplus interval.
  std::chrono::steady_clock::time_point surplus_interval_end_;
  std::uint64_t completed_task_count_ = 0;
  /// The thread that adds and releases workers. It starts on demand. A transient pool detaches the
  /// thread instead of storing it here.
  std::thread supervisor_;
  bool has_supervisor_ = false;
  bool is_supervisor_waiting_ = false;
  std::condition_variable backlog_grew_;
  bool is_wakeup_pending_ = false; ///< True if a notified worker hasn't woken yet.
  bool is_shutting_down_ = false;
  std::unique_ptr<actors::process_exit> exit_handler_; ///< Registered while transient threads
                                                       ///< exist.
};

/// The callback threads of one actor system. They outlive the actor system, because callbacks can
/// run after its shutdown and may drop the last client.
///
/// Thread safety: all methods except `shut_down` may be called from any thread.
class user_threads {
public:
  /// With `runs_inline`, `run` executes tasks synchronously, for tests with virtual time.
  explicit user_threads(bool runs_inline);
  user_threads(const user_threads&) = delete;
  user_threads& operator=(const user_threads&) = delete;
  ~user_threads() {
    shut_down();
  }

  /// Runs `call` on another thread. During process exit, when user callbacks are skipped, runs it
  /// inline.
  void run(std::function<void()> call);
  /// Waits for all earlier tasks and joins their threads. Idempotent.
  void shut_down() {
    persistent_pool_->shut_down();
  }
  void wait_until_idle(std::chrono::milliseconds timeout) {
    persistent_pool_->wait_until_idle(timeout);
  }

private:
  const bool runs_inline_;
  const std::shared_ptr<thread_pool> persistent_pool_;
  const std::shared_ptr<thread_pool> post_shutdown_pool_; ///< For tasks after `shut_down`.
};

} // namespace quorate::api
