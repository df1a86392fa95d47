#include "platform/task_thread.hpp"

#include "platform/signal_blocker.hpp"

#include <utility>

namespace quorate::platform {

void task_thread::run_after(std::chrono::milliseconds delay, task next) {
  const std::lock_guard guard{mutex_};
  if (stopped_)
    return;
  pending_tasks_.emplace(clock::now() + delay, std::move(next));
  tasks_changed_.notify_one();
  if (thread_.joinable())
    return;
  const signal_blocker held;
  thread_ = std::thread{[this] { run_tasks(); }};
}

void task_thread::run_tasks() {
  std::unique_lock lock{mutex_};
  while (!stopped_) {
    if (pending_tasks_.empty()) {
      tasks_changed_.wait(lock);
      continue;
    }
    if (const auto due = pending_tasks_.begin()->first; due > clock::now()) {
      tasks_changed_.wait_until(lock, due);
      continue;
    }
    auto next = pending_tasks_.extract(pending_tasks_.begin());
    lock.unlock();
    next.mapped()();
    next = {}; // Destroyed without the lock, because its captures' destructors may add tasks.
    lock.lock();
  }
}

void task_thread::stop() {
  // Declared first, so that the discarded tasks are destroyed after the lock is released.
  std::multimap<clock::time_point, task> dropped;
  std::thread worker;
  {
    const std::lock_guard guard{mutex_};
    stopped_ = true;
    dropped.swap(pending_tasks_);
    worker.swap(thread_);
  }
  tasks_changed_.notify_all();
  if (worker.joinable())
    worker.join();
}

} // namespace quorate::platform
