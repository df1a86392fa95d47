#include "platform/task_pool.hpp"

#include "platform/mutex.hpp"
#include "platform/pool_growth.hpp"
#include "platform/threads.hpp"

#include <algorithm>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <system_error>
#include <utility>
#include <vector>

namespace quorate::platform {

class task_pool::state : public std::enable_shared_from_this<state> {
public:
  using clock = std::chrono::steady_clock;

  explicit state(const pool_settings& settings) : settings_(settings) {
    // nop
  }

  bool try_run(const std::string& name, task& next) {
    mutex_lock lock{mutex_};
    if (is_closed_ || waiting_count_ >= settings_.waiting_max
        || (worker_count_ == 0 && !try_start_worker()))
      return false;
    const auto lane = lanes_.try_emplace(name).first;
    if (lane->second.waiting.size() >= settings_.lane_waiting_max)
      return false;
    enqueue(lane, std::move(next));
    notify_unlocked(lock, provide_worker());
    return true;
  }

  void run_after(std::chrono::milliseconds delay, task& next) {
    mutex_lock lock{mutex_};
    if (is_closed_)
      return;
    if (worker_count_ == 0)
      start_worker();
    if (delay.count() <= 0) {
      enqueue_due_tasks();
      enqueue(lanes_.try_emplace({}).first, std::move(next));
      return notify_unlocked(lock, provide_worker());
    }
    const auto added = delayed_.emplace(clock::now() + delay, std::move(next));
    if (added == delayed_.begin())
      notify_idle_workers();
  }

  void wait_until_idle(clock::time_point deadline) {
    mutex_lock lock{mutex_};
    became_idle_.wait_until(lock, deadline,
                            [this]() QUORATE_REQUIRES(mutex_) { return is_idle(); });
  }

  void close_and_wait() {
    mutex_lock lock{mutex_};
    is_closed_ = true;
    became_idle_.wait(lock, [this]() QUORATE_REQUIRES(mutex_) { return is_idle(); });
  }

  void stop() {
    for (auto& each : take_threads())
      if (each.joinable())
        each.get_id() == std::this_thread::get_id() ? each.detach() : each.join();
    // The tasks are destroyed without the lock, because their captures may use the pool.
    decltype(lanes_) lanes;
    decltype(delayed_) delayed;
    const mutex_lock lock{mutex_};
    ready_lanes_.clear();
    lanes.swap(lanes_);
    delayed.swap(delayed_);
  }

private:
  /// The busy workers count as blocked if no task finishes for this long.
  static constexpr std::chrono::milliseconds growth_interval{10};

  struct lane_state {
    std::deque<task> waiting;
    std::size_t running = 0;
    bool is_ready = false; ///< The lane is in `ready_lanes_`.
  };
  using lane_iterator = std::map<std::string, lane_state>::iterator;

  struct worker {
    std::condition_variable woken;
    bool is_waking = false; ///< The worker has left `idle_workers_`, and hasn't run since.
  };
  using worker_ptr = std::shared_ptr<worker>;

  // -- lanes --------------------------------------------------------------------------------------

  bool is_idle() const QUORATE_REQUIRES(mutex_) {
    return is_stopped_ || (waiting_count_ == 0 && running_count_ == 0);
  }

  void enqueue(lane_iterator lane, task next) QUORATE_REQUIRES(mutex_) {
    lane->second.waiting.push_back(std::move(next));
    ++waiting_count_;
    update_lane(lane);
  }

  void enqueue_due_tasks() QUORATE_REQUIRES(mutex_) {
    while (!delayed_.empty() && delayed_.begin()->first <= clock::now())
      enqueue(lanes_.try_emplace({}).first, std::move(delayed_.extract(delayed_.begin()).mapped()));
  }

  /// Queues a lane that may start a task, and removes an unused lane. The lane "" stays, which
  /// saves its allocations.
  void update_lane(lane_iterator lane) QUORATE_REQUIRES(mutex_) {
    auto& [waiting, running, is_ready] = lane->second;
    if (waiting.empty() && running == 0 && !lane->first.empty())
      lanes_.erase(lane);
    else if (!waiting.empty() && running < settings_.lane_threads_max
             && !std::exchange(is_ready, true))
      ready_lanes_.push_back(lane);
  }

  // -- workers ------------------------------------------------------------------------------------

  /// Provides one worker for the ready lanes, and returns it if it must be notified. That worker
  /// provides the next, so a burst of short tasks needs few threads. The worker that ran last comes
  /// first, so surplus workers reach their idle timeout also under a steady load.
  worker_ptr provide_worker() QUORATE_REQUIRES(mutex_) {
    if (ready_lanes_.empty() || waking_count_ != 0)
      return nullptr;
    if (!idle_workers_.empty()) {
      auto next = std::move(idle_workers_.back());
      idle_workers_.pop_back();
      next->is_waking = true;
      ++waking_count_;
      return next;
    }
    if (worker_count_ >= settings_.threads_max)
      return nullptr;
    if (worker_count_ < settings_.eager_threads)
      try_start_worker();
    else
      wake_supervisor();
    return nullptr;
  }

  /// Releases the lock first, because the woken thread would block on it.
  static void notify_unlocked(mutex_lock& lock, const worker_ptr& next) {
    lock.unlock();
    if (next != nullptr)
      next->woken.notify_one();
  }

  void notify_idle_workers() QUORATE_REQUIRES(mutex_) {
    for (const auto& each : idle_workers_)
      each->woken.notify_one();
  }

  void start_worker() QUORATE_REQUIRES(mutex_) {
    add_thread([this] { settings_.thread_main([this] { run_worker(); }); });
    ++worker_count_;
    ++waking_count_;
  }

  bool try_start_worker() QUORATE_REQUIRES(mutex_) {
    try {
      start_worker();
      return true;
    } catch (const std::system_error&) {
      return false;
    }
  }

  void run_worker() {
    const auto self = std::make_shared<worker>();
    mutex_lock lock{mutex_};
    --waking_count_;
    while (wait_for_task(lock, self))
      run_next_task(lock);
    --worker_count_;
  }

  /// Returns false if the worker should exit.
  bool wait_for_task(mutex_lock& lock, const worker_ptr& self) QUORATE_REQUIRES(mutex_) {
    constexpr auto never = clock::time_point::max();
    for (auto exit_time = never; !is_stopped_;) {
      enqueue_due_tasks();
      if (!ready_lanes_.empty())
        return true;
      auto deadline = delayed_.empty() ? never : delayed_.begin()->first;
      if (worker_count_ > std::max<std::size_t>(settings_.kept_threads, delayed_.empty() ? 0 : 1)) {
        const auto now = clock::now();
        if (now >= exit_time)
          return false;
        exit_time = std::min(exit_time, now + settings_.idle_timeout);
        deadline = std::min(deadline, exit_time);
      }
      idle_workers_.push_back(self);
      if (deadline == never)
        self->woken.wait(lock);
      else
        self->woken.wait_until(lock, deadline);
      if (std::exchange(self->is_waking, false))
        --waking_count_;
      else
        std::erase(idle_workers_, self);
    }
    return false;
  }

  void run_next_task(mutex_lock& lock) QUORATE_REQUIRES(mutex_) {
    const auto lane = ready_lanes_.front();
    ready_lanes_.pop_front();
    auto& [waiting, running, is_ready] = lane->second;
    auto next = std::move(waiting.front());
    waiting.pop_front();
    is_ready = false;
    ++running;
    ++running_count_;
    --waiting_count_;
    update_lane(lane);
    notify_unlocked(lock, provide_worker());
    std::exchange(next, nullptr)();
    lock.lock();
    if (is_stopped_) // The lane may be destroyed.
      return;
    --running;
    --running_count_;
    ++finished_count_;
    update_lane(lane);
    if (is_idle())
      became_idle_.notify_all();
  }

  // -- the supervisor, which adds workers while all workers are blocked ---------------------------

  void wake_supervisor() QUORATE_REQUIRES(mutex_) {
    if (std::exchange(is_supervisor_waiting_, false))
      supervisor_woken_.notify_one();
    if (has_supervisor_)
      return;
    try {
      add_thread([this] { run_supervisor(); });
      has_supervisor_ = true;
    } catch (const std::system_error&) {
      return; // The existing workers must run all tasks.
    }
  }

  void run_supervisor() {
    const auto is_needed = [this]() QUORATE_REQUIRES(mutex_) {
      is_supervisor_waiting_ = ready_lanes_.empty();
      return is_stopped_ || !is_supervisor_waiting_;
    };
    pool_growth growth;
    mutex_lock lock{mutex_};
    while (supervisor_woken_.wait_for(lock, settings_.idle_timeout, is_needed)) {
      const auto finished_before = finished_count_;
      if (supervisor_woken_.wait_for(lock, growth_interval,
                                     [this]() QUORATE_REQUIRES(mutex_) { return is_stopped_; }))
        break;
      const auto added = growth.workers_to_add({worker_count_, idle_workers_.size() + waking_count_,
                                                waiting_count_,
                                                finished_count_ != finished_before});
      for (std::size_t i = 0; i < added && worker_count_ < settings_.threads_max; ++i)
        try_start_worker();
    }
    has_supervisor_ = is_supervisor_waiting_ = false;
  }

  // -- threads ------------------------------------------------------------------------------------

  void add_thread(std::function<void()> body) QUORATE_REQUIRES(mutex_) {
    std::list<std::thread> added(1);
    added.front() = start_thread(
      settings_.name, [self = shared_from_this(), body = std::move(body), entry = added.begin()] {
        body();
        if (auto previous = self->retire_thread(entry); previous.joinable())
          previous.join();
      });
    threads_.splice(threads_.end(), added);
  }

  /// Returns the thread that has exited before, which the caller joins.
  std::thread retire_thread(std::list<std::thread>::iterator entry) {
    const mutex_lock lock{mutex_};
    if (is_stopped_) // `stop` has taken the list.
      return {};
    auto previous = std::exchange(exited_thread_, std::move(*entry));
    threads_.erase(entry);
    return previous;
  }

  /// Makes all threads exit.
  std::list<std::thread> take_threads() {
    const mutex_lock lock{mutex_};
    is_closed_ = is_stopped_ = true;
    notify_idle_workers();
    supervisor_woken_.notify_one();
    became_idle_.notify_all();
    threads_.push_back(std::move(exited_thread_));
    return std::exchange(threads_, {});
  }

  const pool_settings settings_;
  mutex mutex_;
  std::condition_variable became_idle_;
  std::condition_variable supervisor_woken_;

  std::map<std::string, lane_state> lanes_ QUORATE_GUARDED_BY(mutex_);
  std::deque<lane_iterator> ready_lanes_ QUORATE_GUARDED_BY(mutex_);
  std::multimap<clock::time_point, task> delayed_ QUORATE_GUARDED_BY(mutex_); ///< By due time.
  std::size_t waiting_count_ QUORATE_GUARDED_BY(mutex_) = 0;
  std::size_t running_count_ QUORATE_GUARDED_BY(mutex_) = 0;
  std::uint64_t finished_count_ QUORATE_GUARDED_BY(mutex_) = 0;

  std::size_t worker_count_ QUORATE_GUARDED_BY(mutex_) = 0;
  std::size_t waking_count_ QUORATE_GUARDED_BY(mutex_) = 0; ///< Includes the starting workers.
  std::vector<worker_ptr> idle_workers_ QUORATE_GUARDED_BY(mutex_);
  bool has_supervisor_ QUORATE_GUARDED_BY(mutex_) = false;
  bool is_supervisor_waiting_ QUORATE_GUARDED_BY(mutex_) = false;

  std::list<std::thread> threads_ QUORATE_GUARDED_BY(mutex_);
  std::thread exited_thread_ QUORATE_GUARDED_BY(mutex_);
  bool is_closed_ QUORATE_GUARDED_BY(mutex_) = false;
  bool is_stopped_ QUORATE_GUARDED_BY(mutex_) = false;
};

task_pool::task_pool(const pool_settings& settings) : state_(std::make_shared<state>(settings)) {
  // nop
}

bool task_pool::try_run(const std::string& lane, task& next) {
  return state_->try_run(lane, next);
}

void task_pool::run_after(std::chrono::milliseconds delay, task next) {
  state_->run_after(delay, next);
}

void task_pool::wait_until_idle(std::chrono::steady_clock::time_point deadline) {
  state_->wait_until_idle(deadline);
}

void task_pool::finish() {
  state_->close_and_wait();
  stop();
}

void task_pool::stop() {
  state_->stop();
}

} // namespace quorate::platform
