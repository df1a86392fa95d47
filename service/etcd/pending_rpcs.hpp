// Counts RPCs in flight, so that shutdown can wait for them.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <mutex>

namespace quorate::etcd {

/// Thread safety: all methods may be called from any thread.
class pending_rpcs {
public:
  void add() {
    const std::lock_guard guard{mutex_};
    ++count_;
  }

  void remove() {
    const std::lock_guard guard{mutex_};
    if (--count_ == 0)
      drained_.notify_all();
  }

  std::size_t count() const {
    const std::lock_guard guard{mutex_};
    return count_;
  }

  /// Blocks until no RPC is in flight or the deadline passes.
  void wait_until_drained(std::chrono::steady_clock::time_point deadline) {
    std::unique_lock guard{mutex_};
    drained_.wait_until(guard, deadline, [this] { return count_ == 0; });
  }

private:
  mutable std::mutex mutex_;
  std::condition_variable drained_;
  std::size_t count_ = 0;
};

} // namespace quorate::etcd
