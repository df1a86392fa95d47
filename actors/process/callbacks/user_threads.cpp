#include "actors/process/callbacks/user_threads.hpp"

#include "actors/process/callbacks/pool_growth.hpp"
#include "actors/process/callbacks/user_callbacks.hpp"
#include "platform/signal_blocker.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

namespace quorate::api {

namespace {

/// The busy threads count as blocked if no task finishes for this long.
constexpr std::chrono::milliseconds stuck_worker_timeout{10};
/// Time that an idle thread of a transient pool waits before it exits. This avoids starting a
/// thread for every retry against a stopped node.
constexpr std::chrono::milliseconds thread_idle_timeout{200};

} // namespace

// -- thread_pool ----------------------------------------------------------------------------------

thread_pool::~thread_pool() {
  if (is_persistent_)
    shut_down();
}

bool thread_pool::run(std::function<void()>& call) {
  std::unique_lock lock{mutex_};
  if (is_shutting_down_)
    return false;
  queued_tasks_.push_back(std::move(call));
  wake_worker_and_unlock(lock);
  return true;
}

/// Wakes or starts one worker, and releases the lock. That worker wakes the next if tasks remain,
/// so a burst of short tasks needs few threads and context switches.
void thread_pool::wake_worker_and_unlock(std::unique_lock<std::mutex>& lock) {
  // Start persistent threads immediately, because none may be added once `shut_down` has started.
  if (!is_shutting_down_ && idle_worker_count_ < queued_tasks_.size()) {
    if (worker_count_ >= eager_threads_max_)
      wake_supervisor();
    else if (is_persistent_ || idle_worker_count_ == 0)
      start_worker(lock);
  }
  const bool wakes = !queued_tasks_.empty() && !std::exchange(is_wakeup_pending_, true);
  lock.unlock(); // Otherwise the woken thread would block on the lock.
  if (wakes)
    task_added_.notify_one();
}

std::thread thread_pool::make_thread(void (thread_pool::*body)()) {
  const platform::signal_blocker held;
  if (is_persistent_)
    return std::thread{body, this};
  std::thread{[self = shared_from_this(), body] { (self.get()->*body)(); }}.detach();
  return {};
}

void thread_pool::wake_supervisor() {
  if (std::exchange(is_supervisor_waiting_, false))
    backlog_grew_.notify_one();
  if (has_supervisor_)
    return;
  try {
    supervisor_ = make_thread(&thread_pool::supervisor_loop);
    has_supervisor_ = true;
  } catch (const std::system_error&) {
    return; // The existing threads must handle all tasks.
  }
}

/// Waits until there are more queued tasks than idle workers. Returns false if the supervisor
/// should exit.
bool thread_pool::wait_for_backlog(std::unique_lock<std::mutex>& lock) {
  const auto has_backlog = [this] {
    // Request a wakeup for the next backlog.
    is_supervisor_waiting_ = idle_worker_count_ >= queued_tasks_.size();
    return !is_supervisor_waiting_;
  };
  if (!is_persistent_)
    return backlog_grew_.wait_for(lock, thread_idle_timeout, has_backlog);
  for (;;) {
    release_surplus_workers_if_due();
    if (has_backlog())
      return true;
    if (is_shutting_down_)
      return false;
    if (worker_count_ > eager_threads_max_)
      backlog_grew_.wait_until(lock, surplus_interval_end_);
    else
      backlog_grew_.wait(lock);
  }
}

/// An idle timeout per worker wouldn't do, because a steady load wakes all workers in turn.
void thread_pool::release_surplus_workers_if_due() {
  const auto now = std::chrono::steady_clock::now();
  if (now < surplus_interval_end_)
    return;
  surplus_interval_end_ = now + surplus_interval_;
  needed_worker_count_ = std::max(eager_threads_max_, peak_busy_worker_count_);
  peak_busy_worker_count_ = worker_count_ - idle_worker_count_;
  if (worker_count_ > needed_worker_count_)
    task_added_.notify_all();
}

void thread_pool::supervisor_loop() {
  pool_growth growth;
  std::unique_lock lock{mutex_};
  while (wait_for_backlog(lock)) {
    const auto before = completed_task_count_;
    const auto until = std::chrono::steady_clock::now() + stuck_worker_timeout;
    backlog_grew_.wait_until(lock, until, [] { return false; });
    const auto added = growth.workers_to_add(
      {worker_count_, idle_worker_count_, queued_tasks_.size(), completed_task_count_ != before});
    for (std::size_t i = 0; i < added; ++i)
      start_worker(lock);
  }
  has_supervisor_ = is_supervisor_waiting_ = false;
}

/// Starts a worker. If that fails, leaves the tasks to the existing workers, or runs the newest
/// task inline if there are none.
void thread_pool::start_worker(std::unique_lock<std::mutex>& lock) {
  try {
    if (!is_persistent_ && exit_handler_ == nullptr)
      exit_handler_ = std::make_unique<actors::process_exit>([this] {
        if (!within_callback())
          wait_until_idle(actors::process_exit::shutdown_timeout);
      });
    if (auto made = make_thread(&thread_pool::worker_loop); made.joinable())
      threads_.push_back(std::move(made));
    ++worker_count_;
    ++idle_worker_count_;
    needed_worker_count_ = std::max(needed_worker_count_, worker_count_);
  } catch (const std::system_error&) {
    if (worker_count_ != 0)
      return;
    std::unique_ptr<actors::process_exit> unused;
    unused.swap(exit_handler_);
    const auto call = std::move(queued_tasks_.back());
    queued_tasks_.pop_back();
    lock.unlock();
    unused = nullptr;
    const callback_scope scope{callback_kind::must_not_block};
    call();
    lock.lock();
  }
}

/// Waits until a task is queued. Returns false if the worker should exit.
bool thread_pool::wait_for_task(std::unique_lock<std::mutex>& lock) {
  auto has_task = [this, has_slept = false]() mutable {
    if (std::exchange(has_slept, true) || queued_tasks_.empty())
      is_wakeup_pending_ = false;
    return !queued_tasks_.empty();
  };
  if (!is_persistent_)
    return task_added_.wait_for(lock, thread_idle_timeout, has_task);
  task_added_.wait(
    lock, [&] { return has_task() || is_shutting_down_ || worker_count_ > needed_worker_count_; });
  return has_task();
}

void thread_pool::worker_loop() {
  // The scope spans the whole loop, so that it also applies while a task's captures are destroyed.
  const callback_scope scope{callback_kind::may_block};
  std::unique_lock lock{mutex_};
  while (wait_for_task(lock)) {
    --idle_worker_count_;
    peak_busy_worker_count_ = std::max(peak_busy_worker_count_, worker_count_ - idle_worker_count_);
    {
      const auto call = std::move(queued_tasks_.front());
      queued_tasks_.pop_front();
      wake_worker_and_unlock(lock);
      call();
    } // Destroys the callback's captures before the lock is taken again.
    lock.lock();
    ++idle_worker_count_;
    ++completed_task_count_;
    if (idle_worker_count_ == worker_count_ && queued_tasks_.empty())
      became_idle_.notify_all();
  }
  exit_worker(lock);
}

void thread_pool::exit_worker(std::unique_lock<std::mutex>& lock) {
  --idle_worker_count_;
  --worker_count_;
  std::unique_ptr<actors::process_exit> handler;
  if (worker_count_ == 0)
    handler.swap(exit_handler_);
  std::thread released_before;
  // The list lacks this thread in a transient pool, and once `shut_down` has taken the list.
  const auto own = std::find_if(threads_.begin(), threads_.end(), [](const std::thread& x) {
    return x.get_id() == std::this_thread::get_id();
  });
  if (own != threads_.end()) {
    released_before = std::exchange(released_thread_, std::move(*own));
    threads_.erase(own);
  }
  lock.unlock(); // Destroying the handler waits for `exit`, which may wait for this pool.
  if (released_before.joinable())
    released_before.join();
}

void thread_pool::wait_until_idle(std::chrono::milliseconds timeout) {
  std::unique_lock lock{mutex_};
  became_idle_.wait_for(
    lock, timeout, [this] { return idle_worker_count_ == worker_count_ && queued_tasks_.empty(); });
}

void thread_pool::shut_down() {
  std::vector<std::thread> workers;
  // The supervisor exits once there is an idle worker for every queued task.
  std::thread supervisor;
  {
    const std::lock_guard guard{mutex_};
    is_shutting_down_ = true;
    supervisor.swap(supervisor_);
  }
  backlog_grew_.notify_all();
  if (supervisor.joinable())
    supervisor.join();
  {
    const std::lock_guard guard{mutex_};
    workers.swap(threads_);
    if (released_thread_.joinable())
      workers.push_back(std::move(released_thread_));
  }
  task_added_.notify_all();
  for (auto& each : workers)
    each.join();
}

// -- user_threads ---------------------------------------------------------------------------------

user_threads::user_threads(bool runs_inline)
  : runs_inline_(runs_inline),
    persistent_pool_(std::make_shared<thread_pool>(thread_pool::thread_lifetime::persistent)),
    post_shutdown_pool_(std::make_shared<thread_pool>(thread_pool::thread_lifetime::transient)) {
  // nop
}

void user_threads::run(std::function<void()> call) {
  if (runs_inline_ || actors::process_exit::is_exiting())
    call();
  else if (!persistent_pool_->run(call))
    post_shutdown_pool_->run(call);
}

} // namespace quorate::api
