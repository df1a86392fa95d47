// The callbacks of one of the user's objects.
#pragma once

#include "api/callbacks/user_threads.hpp"
#include "api/user_calls.hpp"

#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace quorate::api {

/// Calls the user's functions in order until the object is destroyed: then `close` waits for the
/// call that is under way.
///
/// Thread safety: all methods may be called from any thread.
class callback_queue : public std::enable_shared_from_this<callback_queue> {
public:
  explicit callback_queue(std::shared_ptr<user_threads> on) : threads_(std::move(on)) {
    // nop
  }

  /// Runs a job after those that were added before, on a thread where it may take its time; also
  /// when this is closed.
  void add(std::function<void()> job);

  /// Runs a job beside all others, on a thread where it may take its time.
  void run(std::function<void()> job) {
    threads_->run(std::move(job));
  }

  /// Calls the user at once, unless this is closed. `kind`: as for `callback_scope`.
  template <class F>
  void call(callback_kind kind, F&& f) {
    if (!enter())
      return;
    call_user(kind, std::forward<F>(f));
    leave();
  }

  /// Calls the user behind all that was added before, unless this is closed.
  void add_callback(std::function<void()> user);

  /// Begins no more calls, except for `last`. Returns when those under way, and `last`, have
  /// returned. It can't wait for a call that it is made in, nor for one that waits for this thread,
  /// because it destroys the object that this one belongs to. Idempotent.
  void close(std::function<void()> last = {});

private:
  bool enter();
  void leave() noexcept;
  void run_queued_jobs();
  void run_final_callback(const std::function<void()>& last);

  const std::shared_ptr<user_threads> threads_;
  std::mutex mutex_; ///< Guards what follows.
  std::vector<std::function<void()>> waiting_;
  bool is_running_ = false;

  // These two are guarded by the lock of all queues.
  bool closed_ = false;
  bool final_callback_pending_ = false; ///< `last` waits to be called, or is under way.
};

} // namespace quorate::api
