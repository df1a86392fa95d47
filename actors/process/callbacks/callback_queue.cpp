#include "actors/process/callbacks/callback_queue.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <thread>

namespace quorate::api {

namespace {

/// Limits the wait in `close` on a thread that delivers replies, because the awaited callback may
/// need such a reply.
constexpr std::chrono::seconds shared_thread_close_timeout{1};

struct thread_and_queue {
  std::thread::id thread;
  const callback_queue* queue;

  bool operator==(const thread_and_queue& other) const noexcept {
    return thread == other.thread && queue == other.queue;
  }
};

/// Tracks all running callbacks and waits, to detect the deadlock when two callbacks destroy each
/// other's objects. Never destroyed, because static objects have callbacks too.
struct callback_registry {
  std::mutex mutex; ///< Guards the members below.
  std::condition_variable callback_returned;
  std::vector<thread_and_queue> running_callbacks;
  std::vector<thread_and_queue> close_waiters;

  static callback_registry& instance() {
    static auto* const one = new callback_registry;
    return *one;
  }

  bool has_running_callback(const callback_queue* queue) const {
    return std::any_of(running_callbacks.begin(), running_callbacks.end(),
                       [queue](const thread_and_queue& x) { return x.queue == queue; });
  }

  /// Returns whether a callback of `queue` runs on this thread or transitively waits for it.
  bool would_deadlock(const callback_queue* queue) const {
    const auto self = std::this_thread::get_id();
    std::vector<const callback_queue*> found{queue};
    for (std::size_t i = 0; i < found.size(); ++i)
      for (const auto& call : running_callbacks) {
        if (call.queue != found[i])
          continue;
        if (call.thread == self)
          return true;
        for (const auto& wait : close_waiters)
          if (wait.thread == call.thread
              && std::find(found.begin(), found.end(), wait.queue) == found.end())
            found.push_back(wait.queue);
      }
    return false;
  }
};

void remove_first_match(std::vector<thread_and_queue>& from, const thread_and_queue& x) {
  const auto found = std::find(from.begin(), from.end(), x);
  *found = from.back();
  from.pop_back();
}

} // namespace

// -- ordered execution ----------------------------------------------------------------------------

void callback_queue::add_job(std::function<void()> job) {
  {
    const std::lock_guard guard{mutex_};
    queued_jobs_.push_back(std::move(job));
    if (std::exchange(is_running_jobs_, true))
      return;
  }
  threads_->run(kind_, [self = shared_from_this()] { self->run_queued_jobs(); });
}

void callback_queue::add_callback(std::function<void()> user) {
  add_job([self = shared_from_this(), user = std::move(user)] {
    self->invoke_unless_closed(callback_kind::may_block, user);
  });
}

void callback_queue::run_queued_jobs() {
  for (;;) {
    std::vector<std::function<void()>> next;
    {
      const std::lock_guard guard{mutex_};
      if (queued_jobs_.empty()) {
        is_running_jobs_ = false;
        return;
      }
      next.swap(queued_jobs_);
    }
    for (auto& each : next)
      std::exchange(each, nullptr)();
  }
}

// -- closing --------------------------------------------------------------------------------------

bool callback_queue::try_enter_callback() {
  auto& all = callback_registry::instance();
  const std::lock_guard guard{all.mutex};
  if (!closed_)
    all.running_callbacks.push_back({std::this_thread::get_id(), this});
  return !closed_;
}

void callback_queue::leave_callback() noexcept {
  auto& all = callback_registry::instance();
  const std::lock_guard guard{all.mutex};
  remove_first_match(all.running_callbacks, {std::this_thread::get_id(), this});
  if (!all.close_waiters.empty())
    all.callback_returned.notify_all();
}

void callback_queue::close(std::function<void()> last) {
  if (actors::process_exit::is_forked_child())
    return;
  auto& registry = callback_registry::instance();
  std::unique_lock lock{registry.mutex};
  if (!std::exchange(closed_, true) && last) {
    final_callback_pending_ = true;
    lock.unlock();
    add_job(
      [self = shared_from_this(), last = std::move(last)] { self->run_final_callback(last); });
    lock.lock();
  }
  const auto is_done = [&] {
    return (!final_callback_pending_ && !registry.has_running_callback(this))
           || registry.would_deadlock(this);
  };
  if (actors::process_exit::is_exiting() || is_done())
    return;
  const thread_and_queue wait{std::this_thread::get_id(), this};
  registry.close_waiters.push_back(wait);
  if (is_nonblocking_thread())
    registry.callback_returned.wait_for(lock, shared_thread_close_timeout, is_done);
  else
    registry.callback_returned.wait(lock, is_done);
  remove_first_match(registry.close_waiters, wait);
}

void callback_queue::run_final_callback(const std::function<void()>& last) {
  auto& registry = callback_registry::instance();
  {
    const std::lock_guard guard{registry.mutex};
    registry.running_callbacks.push_back({std::this_thread::get_id(), this});
  }
  invoke_user_callback(callback_kind::may_block, last);
  {
    const std::lock_guard guard{registry.mutex};
    final_callback_pending_ = false;
  }
  leave_callback();
}

} // namespace quorate::api
