// Brings calls from any thread to the server's own.
#pragma once

#include <functional>
#include <mutex>
#include <utility>
#include <vector>

namespace quorate::web {

/// Thread safety: `post` may be called from any thread, the other methods from the server's only.
class posted_calls {
public:
  using call = std::function<void()>;

  /// `wake` makes the server's thread call `run` soon. It mustn't block.
  explicit posted_calls(std::function<void()> wake) : wake_(std::move(wake)) {
    // nop
  }

  /// Calls run in the order in which they were posted. They are dropped once the server has
  /// stopped.
  void post(call next) {
    std::unique_lock<std::mutex> guard{mutex_};
    if (closed_)
      return; // What the call owns is destroyed with the parameter, after the lock is released.
    calls_.push_back(std::move(next));
    if (calls_.size() != 1)
      return;
    // The server's thread may run at once, and would only fall asleep again at a lock that is held.
    const std::lock_guard<std::mutex> waking{waking_};
    guard.unlock();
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

  /// Drops all calls, also those that are posted later. `wake` isn't called any more then.
  void close() {
    std::vector<call> dropped;
    const std::lock_guard<std::mutex> guard{mutex_};
    const std::lock_guard<std::mutex> woken{waking_};
    closed_ = true;
    dropped.swap(calls_);
  }

private:
  const std::function<void()> wake_;
  std::mutex waking_; ///< Held while `wake_` runs; taken behind `mutex_`.
  std::mutex mutex_;  ///< Guards what follows.
  std::vector<call> calls_;
  bool closed_ = false;
};

} // namespace quorate::web
