// Counts unfinished operations, so that a shutdown can wait for them.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <mutex>

namespace quorate::api {

/// Thread safety: all methods may be called from any thread.
class wait_group {
public:
  void add() noexcept {
    ++count_;
  }
  void done() {
    if (--count_ > 0)
      return;
    const std::lock_guard guard{mutex_};
    all_done_.notify_all();
  }
  void wait_for(std::chrono::milliseconds timeout) {
    std::unique_lock lock{mutex_};
    all_done_.wait_for(lock, timeout, [this] { return count_ == 0; });
  }

private:
  std::atomic<std::size_t> count_{0};
  std::mutex mutex_;
  std::condition_variable all_done_;
};

} // namespace quorate::api
