#include "api/callbacks/user_threads.hpp"

#include "api/user_callbacks.hpp"
#include "platform/signal_blocker.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

namespace quorate::api {

namespace {

/// The busy threads count as blocked if no task finishes for this long.
constexpr std::chrono::milliseconds stuck_worker_timeout{10};
/// A blocked pool grows by at least its size divided by this. Shard calls request one thread after
/// the other, so they would otherwise gain only one thread per `stuck_worker_timeout`.
constexpr std::size_t growth_divisor = 16;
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
    supervisor_ = make_thread(&thread_pool::grow_pool_when_stuck);
    has_supervisor_ = true;
  } catch (const std::system_error&) {
    return; // The existing threads must handle all tasks.
  }
}

/// Waits until `ready` holds. Returns false if the thread should exit.
template <class Ready>
bool thread_pool::wait_for_work(std::unique_lock<std::mutex>& lock,
                                std::condition_variable& condition, Ready ready) {
  if (!is_persistent_)
    return condition.wait_for(lock, thread_idle_timeout, ready);
  condition.wait(lock, [&] { return ready() || is_shutting_down_; });
  return ready();
}

/// The supervisor's loop. Adds a worker when all workers are blocked, and doubles the number added
/// in each round in which no task finishes.
void thread_pool::grow_pool_when_stuck() {
  std::size_t more = 1;
  std::unique_lock lock{mutex_};
  const auto calls_pile_up = [this] {
    is_supervisor_waiting_ = idle_worker_count_ >= queued_tasks_.size(); // Request a wakeup for the
                                                                         // next backlog.
    return !is_supervisor_waiting_;
  };
  for (;;) {
    if (!calls_pile_up())
      more = 1;
    if (!wait_for_work(lock, backlog_grew_, calls_pile_up))
      break;
    const auto before = completed_task_count_;
    const auto until = std::chrono::steady_clock::now() + stuck_worker_timeout;
    backlog_grew_.wait_until(lock, until, [] { return false; });
    if (completed_task_count_ != before) {
      more = 1;
      continue;
    }
    const auto workers_min = calls_pile_up() ? worker_count_ / growth_divisor : 0;
    for (std::size_t i = 0; i < workers_min || (i < more && calls_pile_up()); ++i)
      start_worker(lock);
    more = std::min(2 * more, worker_count_);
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

void thread_pool::worker_loop() {
  // The scope spans the whole loop, so that it also applies while a task's captures are destroyed.
  const callback_scope scope{callback_kind::may_block};
  std::unique_lock lock{mutex_};
  const auto has_call = [this, has_slept = false]() mutable {
    if (std::exchange(has_slept, true) || queued_tasks_.empty())
      is_wakeup_pending_ = false;
    return !queued_tasks_.empty();
  };
  while (wait_for_work(lock, task_added_, has_call)) { // Each wait has its own copy of `has_slept`.
    --idle_worker_count_;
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
  lock.unlock(); // Destroying the handler waits for `exit`, which may wait for this pool.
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
