// Brings calls from any thread to the server's own.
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

  /// Calls run in the order in which they were posted. They are dropped once the server has
  /// stopped.
  void post(task next) {
    const std::lock_guard<std::mutex> guard{mutex_};
    if (closed_)
      return; // What the call owns is destroyed with the parameter, after the lock is released.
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

  /// Drops all calls, also those that are posted later.
  void close() {
    std::vector<task> dropped;
    const std::lock_guard<std::mutex> guard{mutex_};
    closed_ = true;
    dropped.swap(tasks_);
  }

private:
  const std::function<void()> wake_;
  std::mutex mutex_; ///< Guards what follows.
  std::vector<task> tasks_;
  bool closed_ = false;
};

} // namespace quorate::web
