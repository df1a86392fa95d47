// The requests that wait for a job. They have no thread, but each holds a connection.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <utility>

namespace quorate::service {

class long_polls;

/// Thread safety: all methods may be called from any thread.
class long_poll {
public:
  explicit long_poll(std::shared_ptr<long_polls> owner) : owner_(std::move(owner)) {
    // nop
  }
  long_poll(const long_poll&) = delete;
  long_poll& operator=(const long_poll&) = delete;
  ~long_poll();

  /// Ends the wait early, because the client has disconnected or the server stops.
  void cancel();
  bool is_cancelled() const;
  /// Calls `callback` when the poll is cancelled, or at once if it has been.
  void on_cancel(std::function<void()> callback);

private:
  friend class long_polls;

  const std::shared_ptr<long_polls> owner_;
  bool is_cancelled_ = false;
  std::function<void()> on_cancel_;
};

/// Thread safety: all methods may be called from any thread.
class long_polls : public std::enable_shared_from_this<long_polls> {
public:
  static constexpr std::size_t count_max = 4'096;

  /// Returns null at the limit.
  std::shared_ptr<long_poll> start();
  /// Also cancels all later polls.
  void cancel_all();

private:
  friend class long_poll;

  std::mutex mutex_; ///< Guards the following members, and those of all polls.
  std::set<long_poll*> open_;
  bool is_cancelled_ = false;
};

} // namespace quorate::service
