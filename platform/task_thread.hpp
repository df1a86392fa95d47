// A thread that runs tasks, for whoever must not wait or has to do something later.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

namespace quorate::platform {

/// Runs one task after the other, each as soon as it is due. The thread starts with the first task,
/// and signals are kept away from it. Tasks may block, which delays all that follow; their number
/// isn't limited here.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
class task_thread {
public:
  using task = std::function<void()>;

  task_thread() = default;
  task_thread(const task_thread&) = delete;
  task_thread& operator=(const task_thread&) = delete;
  /// Stops.
  ~task_thread() {
    stop();
  }

  /// Behind all tasks that are due already.
  void run(task next) {
    run_after(std::chrono::milliseconds{0}, std::move(next));
  }
  void run_after(std::chrono::milliseconds delay, task next);

  /// Returns when the task that runs has returned. All others are dropped, and so are later ones.
  /// Not to be called by a task. Idempotent.
  void stop();

private:
  using clock = std::chrono::steady_clock;

  void run_tasks();

  std::mutex mutex_; ///< Of what follows.
  std::condition_variable changed_;
  std::multimap<clock::time_point, task> pending_; ///< By the time when they are due.
  std::thread thread_;
  bool stopped_ = false;
};

} // namespace quorate::platform
