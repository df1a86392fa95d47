// Buffers a stream's responses until its sender takes them.
#pragma once

#include "etcd/rpc/outcome.hpp"
#include "etcd/rpc/stream.hpp"

#include <algorithm>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

namespace quorate::etcd {

/// Thread safety: all methods may be called from any thread. The lock is held only long enough to
/// move a response.
template <class Response>
class response_queue {
public:
  explicit response_queue(ready_callback on_ready) : on_ready_(std::move(on_ready)) {
    // nop
  }

  void add(Response response, std::size_t bytes = 0) {
    const std::lock_guard guard{mutex_};
    if (closed_ || result_)
      return;
    queue_.emplace_back(std::move(response), bytes);
    bytes_ += bytes;
  }

  /// Sets the final status. Later responses and statuses are ignored.
  void finish(outcome result) {
    const std::lock_guard guard{mutex_};
    if (!result_)
      result_ = std::move(result);
  }

  /// Calls `on_ready` if the sender is waiting and there is something to send. The caller must not
  /// hold a lock that `on_ready` needs.
  void notify() {
    {
      const std::lock_guard guard{mutex_};
      if (closed_ || !sender_waits_ || (queue_.empty() && !result_))
        return;
      sender_waits_ = false;
      notifying_.push_back(std::this_thread::get_id());
    }
    on_ready_();
    const std::lock_guard guard{mutex_};
    notifying_.erase(std::find(notifying_.begin(), notifying_.end(), std::this_thread::get_id()));
    notified_.notify_all();
  }

  std::optional<Response> take() {
    const std::lock_guard guard{mutex_};
    if (queue_.empty()) {
      sender_waits_ = !result_;
      return std::nullopt;
    }
    std::optional out{std::move(queue_.front().first)};
    bytes_ -= queue_.front().second;
    queue_.pop_front();
    return out;
  }

  std::optional<outcome> final_outcome() const {
    const std::lock_guard guard{mutex_};
    return queue_.empty() ? result_ : std::nullopt;
  }

  /// Returns the total size of the queued responses.
  std::size_t bytes() const {
    const std::lock_guard guard{mutex_};
    return bytes_;
  }

  /// Discards queued responses, and waits until no other thread is inside `on_ready`.
  void close() {
    std::unique_lock lock{mutex_};
    closed_ = true;
    queue_.clear();
    bytes_ = 0;
    const auto this_thread = std::this_thread::get_id();
    notified_.wait(lock, [&] {
      return std::all_of(notifying_.begin(), notifying_.end(),
                         [&](auto thread) { return thread == this_thread; });
    });
  }

private:
  const ready_callback on_ready_;
  mutable std::mutex mutex_; ///< Guards the members below.
  std::deque<std::pair<Response, std::size_t>> queue_;
  std::size_t bytes_ = 0;
  std::optional<outcome> result_;
  bool sender_waits_ = true;
  bool closed_ = false;
  std::vector<std::thread::id> notifying_; ///< Threads that are within `on_ready`.
  std::condition_variable notified_;
};

} // namespace quorate::etcd
