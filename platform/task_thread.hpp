// A background thread for blocking or delayed tasks.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

namespace quorate::platform {

/// Runs tasks sequentially, in order of their due times. The thread starts with the first task,
/// with signals blocked. A task may block, which delays later tasks. The queue is unbounded.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
class task_thread {
public:
  using task = std::function<void()>;

  task_thread() = default;
  task_thread(const task_thread&) = delete;
  task_thread& operator=(const task_thread&) = delete;
  ~task_thread() {
    stop();
  }

  /// Queues a task after all tasks that are already due.
  void run(task next) {
    run_after(std::chrono::milliseconds{0}, std::move(next));
  }
  void run_after(std::chrono::milliseconds delay, task next);

  /// Waits for the running task, and discards all queued and future tasks. Idempotent. Must not be
  /// called from a task.
  void stop();

private:
  using clock = std::chrono::steady_clock;

  void run_tasks();

  std::mutex mutex_; ///< Guards the following members.
  std::condition_variable tasks_changed_;
  std::multimap<clock::time_point, task> pending_tasks_; ///< Keyed by due time.
  std::thread thread_;
  bool stopped_ = false;
};

} // namespace quorate::platform
