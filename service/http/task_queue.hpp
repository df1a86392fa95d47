// A queue of tasks that any thread can post to the server's thread.
#pragma once

#include <functional>
#include <mutex>
#include <utility>
#include <vector>

namespace quorate::web {

/// Thread safety: `post` may be called from any thread, the other methods from the server's only.
class task_queue {
public:
  using task = std::function<void()>;

  /// `wake` makes the server's thread call `run` soon. It mustn't block.
  explicit task_queue(std::function<void()> wake) : wake_(std::move(wake)) {
    // nop
  }

  /// Queues a task. Tasks run in FIFO order, and are dropped once the server has stopped.
  void post(task next) {
    const std::lock_guard<std::mutex> guard{mutex_};
    if (closed_)
      return; // The task's captures are destroyed after the lock is released.
    tasks_.push_back(std::move(next));
    if (tasks_.size() == 1)
      wake_();
  }

  void run() {
    std::vector<task> tasks;
    {
      const std::lock_guard<std::mutex> guard{mutex_};
      tasks.swap(tasks_);
    }
    for (auto& next : tasks)
      std::exchange(next, nullptr)();
  }

  /// Drops all queued and future tasks.
  void close() {
    std::vector<task> dropped;
    const std::lock_guard<std::mutex> guard{mutex_};
    closed_ = true;
    dropped.swap(tasks_);
  }

private:
  const std::function<void()> wake_;
  std::mutex mutex_; ///< Guards the following members.
  std::vector<task> tasks_;
  bool closed_ = false;
};

} // namespace quorate::web
