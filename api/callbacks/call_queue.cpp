#include "api/callbacks/call_queue.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <thread>

namespace quorate::api {

namespace {

/// How long a callback may wait on a thread that brings the answers of other calls: what it waits
/// for may itself wait for such an answer.
constexpr std::chrono::seconds wait_max_if_must_not_block{1};

struct thread_and_queue {
  std::thread::id thread;
  const call_queue* queue;

  bool operator==(const thread_and_queue& other) const noexcept {
    return thread == other.thread && queue == other.queue;
  }
};

/// All calls and waits of the process, because two callbacks may destroy each other's objects.
/// Never destroyed, because static objects have callbacks, too.
struct all_calls {
  std::mutex mutex; ///< Guards what follows.
  std::condition_variable returned;
  std::vector<thread_and_queue> under_way;
  std::vector<thread_and_queue> awaited;

  static all_calls& get() {
    static auto* const one = new all_calls;
    return *one;
  }

  bool has(const call_queue* queue) const {
    return std::any_of(under_way.begin(), under_way.end(),
                       [queue](const thread_and_queue& x) { return x.queue == queue; });
  }

  /// Returns whether a call of that queue has to wait for this thread.
  bool wait_for_this_thread(const call_queue* queue) const {
    const auto self = std::this_thread::get_id();
    std::vector<const call_queue*> found{queue};
    for (std::size_t i = 0; i < found.size(); ++i)
      for (const auto& call : under_way) {
        if (call.queue != found[i])
          continue;
        if (call.thread == self)
          return true;
        for (const auto& wait : awaited)
          if (wait.thread == call.thread
              && std::find(found.begin(), found.end(), wait.queue) == found.end())
            found.push_back(wait.queue);
      }
    return false;
  }
};

void remove_one(std::vector<thread_and_queue>& from, const thread_and_queue& x) {
  const auto found = std::find(from.begin(), from.end(), x);
  *found = from.back();
  from.pop_back();
}

} // namespace

// -- one after the other --------------------------------------------------------------------------

void call_queue::add(std::function<void()> job) {
  {
    const std::lock_guard guard{mutex_};
    waiting_.push_back(std::move(job));
    if (std::exchange(works_, true))
      return;
  }
  threads_->run([self = shared_from_this()] { self->work(); });
}

void call_queue::add_call(std::function<void()> user) {
  add([self = shared_from_this(), user = std::move(user)] {
    self->call(callback_kind::may_block, user);
  });
}

void call_queue::work() {
  for (;;) {
    std::vector<std::function<void()>> next;
    {
      const std::lock_guard guard{mutex_};
      if (waiting_.empty()) {
        works_ = false;
        return;
      }
      next.swap(waiting_);
    }
    for (auto& each : next)
      std::exchange(each, nullptr)();
  }
}

// -- until it is closed ---------------------------------------------------------------------------

bool call_queue::enter() {
  auto& all = all_calls::get();
  const std::lock_guard guard{all.mutex};
  if (!closed_)
    all.under_way.push_back({std::this_thread::get_id(), this});
  return !closed_;
}

void call_queue::leave() noexcept {
  auto& all = all_calls::get();
  const std::lock_guard guard{all.mutex};
  remove_one(all.under_way, {std::this_thread::get_id(), this});
  if (!all.awaited.empty())
    all.returned.notify_all();
}

void call_queue::close(std::function<void()> last) {
  if (actors::process_exit::is_forked_child())
    return;
  auto& all = all_calls::get();
  std::unique_lock lock{all.mutex};
  if (!std::exchange(closed_, true) && last) {
    last_waits_ = true;
    lock.unlock();
    add([self = shared_from_this(), last = std::move(last)] { self->call_last(last); });
    lock.lock();
  }
  const auto over = [&] {
    return (!last_waits_ && !all.has(this)) || all.wait_for_this_thread(this);
  };
  if (actors::process_exit::is_exiting() || over())
    return;
  const thread_and_queue wait{std::this_thread::get_id(), this};
  all.awaited.push_back(wait);
  if (is_needed_by_others())
    all.returned.wait_for(lock, wait_max_if_must_not_block, over);
  else
    all.returned.wait(lock, over);
  remove_one(all.awaited, wait);
}

void call_queue::call_last(const std::function<void()>& last) {
  auto& all = all_calls::get();
  {
    const std::lock_guard guard{all.mutex};
    all.under_way.push_back({std::this_thread::get_id(), this});
  }
  call_user(callback_kind::may_block, last);
  {
    const std::lock_guard guard{all.mutex};
    last_waits_ = false;
  }
  leave();
}

} // namespace quorate::api
