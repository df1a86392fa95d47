// Grants exclusive turns in the order of their requests, without blocking a thread.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>

namespace quorate::api {

/// Thread safety: all methods may be called from any thread.
class turn_queue : public std::enable_shared_from_this<turn_queue> {
public:
  /// The turn lasts until the last copy of this object is destroyed, which starts the next turn.
  using turn = std::shared_ptr<void>;

  /// Calls `start` on this thread, or on the thread that ends the previous turn.
  void request(std::function<void(turn)> start) {
    std::unique_lock lock{mutex_};
    waiting_.push_back(std::move(start));
    if (!std::exchange(is_taken_, true)) {
      lock.unlock();
      start_next();
    }
  }

private:
  void start_next() {
    std::unique_lock lock{mutex_};
    is_taken_ = !waiting_.empty();
    if (!is_taken_)
      return;
    const auto start = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    const std::function<void(void*)> end = [self = shared_from_this()](void*) {
      self->start_next();
    };
    start(turn{this, end});
  }

  std::mutex mutex_; ///< Guards the members below.
  std::deque<std::function<void(turn)>> waiting_;
  bool is_taken_ = false;
};

} // namespace quorate::api
