// Buffers a stream's responses until its sender takes them.
#pragma once

#include "service/etcd/rpc/outcome.hpp"
#include "service/etcd/rpc/stream.hpp"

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
    if (closed_ || final_status_)
      return;
    queue_.emplace_back(std::move(response), bytes);
    queued_bytes_ += bytes;
  }

  /// Sets the final status. Later responses and statuses are ignored.
  void finish(outcome result) {
    const std::lock_guard guard{mutex_};
    if (!final_status_)
      final_status_ = std::move(result);
  }

  /// Calls `on_ready` if the sender is waiting and there is something to send. The caller must not
  /// hold a lock that `on_ready` needs.
  void notify_sender() {
    {
      const std::lock_guard guard{mutex_};
      if (closed_ || !is_sender_waiting_ || (queue_.empty() && !final_status_))
        return;
      is_sender_waiting_ = false;
      notifying_threads_.push_back(std::this_thread::get_id());
    }
    on_ready_();
    const std::lock_guard guard{mutex_};
    notifying_threads_.erase(
      std::find(notifying_threads_.begin(), notifying_threads_.end(), std::this_thread::get_id()));
    notification_done_.notify_all();
  }

  std::optional<Response> take() {
    const std::lock_guard guard{mutex_};
    if (queue_.empty()) {
      is_sender_waiting_ = !final_status_;
      return std::nullopt;
    }
    std::optional out{std::move(queue_.front().first)};
    queued_bytes_ -= queue_.front().second;
    queue_.pop_front();
    return out;
  }

  std::optional<outcome> final_outcome() const {
    const std::lock_guard guard{mutex_};
    return queue_.empty() ? final_status_ : std::nullopt;
  }

  /// Returns the total size of the queued responses.
  std::size_t queued_bytes() const {
    const std::lock_guard guard{mutex_};
    return queued_bytes_;
  }

  /// Returns whether the sender has sent all responses.
  bool is_drained() const {
    const std::lock_guard guard{mutex_};
    return is_sender_waiting_ && queue_.empty();
  }

  /// Like `finish`, but discards the queued responses.
  void abort(outcome result) {
    finish(std::move(result));
    const std::lock_guard guard{mutex_};
    queue_.clear();
    queued_bytes_ = 0;
  }

  /// Discards queued responses, and waits until no other thread is inside `on_ready`.
  void close() {
    std::unique_lock lock{mutex_};
    closed_ = true;
    queue_.clear();
    queued_bytes_ = 0;
    const auto this_thread = std::this_thread::get_id();
    notification_done_.wait(lock, [&] {
      return std::all_of(notifying_threads_.begin(), notifying_threads_.end(),
                         [&](auto thread) { return thread == this_thread; });
    });
  }

private:
  const ready_callback on_ready_;
  mutable std::mutex mutex_; ///< Guards the members below.
  std::deque<std::pair<Response, std::size_t>> queue_;
  std::size_t queued_bytes_ = 0;
  std::optional<outcome> final_status_;
  bool is_sender_waiting_ = true;
  bool closed_ = false;
  /// The threads that are currently running `on_ready_`.
  std::vector<std::thread::id> notifying_threads_;
  std::condition_variable notification_done_;
};

} // namespace quorate::etcd
