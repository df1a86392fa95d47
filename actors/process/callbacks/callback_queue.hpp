// Serializes the callbacks of one public object, such as a watch or a lease.
#pragma once

#include "actors/process/callbacks/user_callbacks.hpp"
#include "actors/process/callbacks/user_threads.hpp"

#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace quorate::api {

/// Runs user callbacks in order. The owning object's destructor calls `close`, which waits for
/// running callbacks.
///
/// Thread safety: all methods may be called from any thread.
class callback_queue : public std::enable_shared_from_this<callback_queue> {
public:
  callback_queue(std::shared_ptr<user_threads> threads, work_kind kind)
    : threads_(std::move(threads)),
      kind_(kind) {
    // nop
  }

  /// Queues a job. Jobs run in order on a thread that may block, and still run after `close`.
  void add_job(std::function<void()> job);

  /// Runs a job concurrently with the queue, on a thread that may block.
  void run_concurrently(std::function<void()> job) {
    threads_->run(kind_, std::move(job));
  }

  /// Runs a callback on this thread in a `callback_scope` of `kind`, unless the queue is closed.
  template <class F>
  void invoke_unless_closed(callback_kind kind, F&& f) {
    if (!try_enter_callback())
      return;
    invoke_user_callback(kind, std::forward<F>(f));
    leave_callback();
  }

  /// Queues a callback, which is skipped if the queue is closed by then.
  void add_callback(std::function<void()> user);

  /// Closes the queue. Queued callbacks are skipped, and `last` runs as the final callback. Waits
  /// for `last` and for running callbacks, unless that would deadlock because one of this queue's
  /// callbacks runs on this thread or waits for this thread. Idempotent.
  void close(std::function<void()> last = {});

private:
  bool try_enter_callback();
  void leave_callback() noexcept;
  void run_queued_jobs();
  void run_final_callback(const std::function<void()>& last);

  const std::shared_ptr<user_threads> threads_;
  const work_kind kind_;
  std::mutex mutex_; ///< Guards the members below.
  std::vector<std::function<void()>> queued_jobs_;
  bool is_running_jobs_ = false;

  // The next two members are guarded by the process-wide `callback_registry` mutex.
  bool closed_ = false;
  /// True while the final callback passed to `close` is queued or running.
  bool final_callback_pending_ = false;
};

} // namespace quorate::api
