#include "platform/task_pool.hpp"

#include "platform/signal_blocker.hpp"

#include <chrono>
#include <system_error>
#include <utility>

namespace quorate::platform {

namespace {

constexpr std::chrono::seconds pool_idle_timeout{2};

} // namespace

bool task_pool::run(const std::string& lane, task next) {
  const std::lock_guard guard{mutex_};
  if (is_stopped_ || waiting_count_ >= limits_.waiting_max)
    return false;
  const auto entry = lanes_.try_emplace(lane).first;
  auto& [waiting, running, is_ready] = entry->second;
  const bool is_accepted = waiting.size() < limits_.lane_waiting_max
                           && (running >= limits_.lane_threads_max || provide_thread());
  if (is_accepted) {
    waiting.push_back(std::move(next));
    ++waiting_count_;
  }
  update_lane(entry);
  return is_accepted;
}

/// Queues a lane that may start a task, and removes an unused lane.
void task_pool::update_lane(lane_iterator lane) {
  auto& [waiting, running, is_ready] = lane->second;
  if (waiting.empty() && running == 0) {
    lanes_.erase(lane);
  } else if (!waiting.empty() && running < limits_.lane_threads_max
             && !std::exchange(is_ready, true)) {
    ready_lanes_.push_back(lane);
    lanes_changed_.notify_one();
  }
}

/// Starts a thread for one more task, unless that is unnecessary. Returns whether a thread exists.
bool task_pool::provide_thread() {
  if (idle_threads_ > waiting_count_ || threads_.size() >= limits_.threads_max)
    return true;
  const auto added = threads_.emplace(threads_.end());
  try {
    const signal_blocker held;
    *added = std::thread{[this, added] { run_tasks(added); }};
    ++idle_threads_;
  } catch (const std::system_error&) {
    threads_.erase(added);
  }
  return !threads_.empty();
}

void task_pool::run_tasks(std::list<std::thread>::iterator self) {
  std::unique_lock lock{mutex_};
  while (lanes_changed_.wait_for(lock, pool_idle_timeout,
                                 [this] { return is_stopped_ || !ready_lanes_.empty(); })) {
    if (is_stopped_)
      return;
    const auto lane = ready_lanes_.front();
    ready_lanes_.pop_front();
    auto& [waiting, running, is_ready] = lane->second;
    auto next = std::move(waiting.front());
    waiting.pop_front();
    is_ready = false;
    ++running;
    --waiting_count_;
    --idle_threads_;
    update_lane(lane);
    lock.unlock();
    std::exchange(next, nullptr)();
    lock.lock();
    --running;
    ++idle_threads_;
    update_lane(lane);
  }
  --idle_threads_;
  auto previous = std::exchange(exited_thread_, std::move(*self));
  threads_.erase(self);
  lock.unlock();
  if (previous.joinable())
    previous.join();
}

void task_pool::stop() {
  std::unique_lock lock{mutex_};
  is_stopped_ = true;
  auto threads = std::exchange(threads_, {});
  threads.push_back(std::move(exited_thread_));
  lock.unlock();
  lanes_changed_.notify_all();
  for (auto& each : threads)
    if (each.joinable())
      each.join();
  lock.lock();
  const auto discarded = std::exchange(lanes_, {});
  ready_lanes_.clear();
  lock.unlock();
}

} // namespace quorate::platform
