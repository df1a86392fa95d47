// Threads on which users' functions may take their time.
#pragma once

#include "actors/process_exit.hpp"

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

/// A pool that grows when its threads are stuck, so no call waits for long behind others. It has no
/// threads before the first call.
///
/// Thread safety: all methods may be called from any thread, except `end`.
class thread_pool : public std::enable_shared_from_this<thread_pool> {
public:
  enum class thread_lifetime {
    persistent, ///< They stay until `end`, which has to be called.
    transient ///< They end when there was nothing to do for a while, and keep the pool until then.
  };

  /// Up to `eager_threads` are started as soon as calls wait; more only when all are stuck. One
  /// write may concern thousands of watches, and a thread for each would cost more than the calls.
  explicit thread_pool(thread_lifetime lifetime, std::size_t eager_threads = 4)
    : is_persistent_(lifetime == thread_lifetime::persistent),
      eager_threads_(eager_threads) {
    // nop
  }
  thread_pool(const thread_pool&) = delete;
  thread_pool& operator=(const thread_pool&) = delete;
  ~thread_pool();

  /// False: the pool has ended, and `call` is left as it was.
  bool run(std::function<void()>& call);
  /// For threads that stay. Returns when all calls have returned and the threads have ended.
  void shut_down();
  /// Waits until all calls have returned, but not for longer than that.
  void wait_until_idle(std::chrono::milliseconds timeout);

private:
  std::thread make_thread(void (thread_pool::*body)());
  void start_worker(std::unique_lock<std::mutex>& lock);
  template <class Ready>
  bool wait(std::unique_lock<std::mutex>& lock, std::condition_variable& condition, Ready ready);
  void wake_and_unlock(std::unique_lock<std::mutex>& lock);
  void worker_loop();
  void exit_worker(std::unique_lock<std::mutex>& lock);
  void wake_supervisor();
  void grow_pool_when_stuck();

  const bool is_persistent_;
  const std::size_t eager_threads_;
  std::mutex mutex_; ///< Guards what follows.
  std::condition_variable call_added_;
  std::condition_variable idle_;
  std::deque<std::function<void()>> waiting_;
  std::vector<std::thread> threads_;  ///< Threads that stay.
  std::size_t worker_count_ = 0;      ///< All threads but the supervisor.
  std::size_t idle_workers_ = 0;      ///< Threads without a call.
  std::uint64_t completed_tasks_ = 0; ///< How many calls have returned.
  std::thread supervisor_; ///< None until it is needed, and in a pool whose threads don't stay.
  bool has_supervisor_ = false;
  bool supervisor_waits_ = false;
  std::condition_variable backlog_grew_;
  bool is_waking_ = false; ///< A thread was notified, and hasn't run yet.
  bool is_shutting_down_ = false;
  std::unique_ptr<actors::process_exit> at_exit_; ///< While there are threads that don't stay.
};

/// The threads for callbacks of one actor system. They outlive it: callbacks come after its end,
/// too, and may be what drops the last client.
///
/// Thread safety: all methods may be called from any thread, except `end`.
class user_threads {
public:
  /// `here`: calls are made by `run` itself, for tests with virtual time.
  explicit user_threads(bool runs_inline);
  user_threads(const user_threads&) = delete;
  user_threads& operator=(const user_threads&) = delete;
  ~user_threads() {
    shut_down();
  }

  /// Makes the call soon on another thread; at once on this one if the process exits, when users
  /// aren't called any more.
  void run(std::function<void()> call);
  /// Returns when all that was run before has returned, and its threads are gone. Idempotent.
  void shut_down() {
    threads_->shut_down();
  }
  void wait_until_idle(std::chrono::milliseconds timeout) {
    threads_->wait_until_idle(timeout);
  }

private:
  const bool runs_inline_;
  const std::shared_ptr<thread_pool> threads_;
  const std::shared_ptr<thread_pool> late_threads_; ///< For calls after `end`.
};

} // namespace quorate::api
