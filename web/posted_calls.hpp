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
  using call = std::function<void()>;

  /// `wake` makes the server's thread call `run` soon. It mustn't block.
  explicit task_queue(std::function<void()> wake) : wake_(std::move(wake)) {
    // nop
  }

  /// Calls run in the order in which they were posted. They are dropped once the server has
  /// stopped.
  void post(call next) {
    const std::lock_guard<std::mutex> guard{mutex_};
    if (closed_)
      return; // What the call owns is destroyed with the parameter, after the lock is released.
    calls_.push_back(std::move(next));
    if (calls_.size() == 1)
      wake_();
  }

  void run() {
    std::vector<call> calls;
    {
      const std::lock_guard<std::mutex> guard{mutex_};
      calls.swap(calls_);
    }
    for (auto& next : calls)
      std::exchange(next, nullptr)();
  }

  /// Drops all calls, also those that are posted later.
  void close() {
    std::vector<call> dropped;
    const std::lock_guard<std::mutex> guard{mutex_};
    closed_ = true;
    dropped.swap(calls_);
  }

private:
  const std::function<void()> wake_;
  std::mutex mutex_; ///< Guards what follows.
  std::vector<call> calls_;
  bool closed_ = false;
};

} // namespace quorate::web
