// Threads for tasks that block, which start on demand and exit when they are idle.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <thread>

namespace quorate::platform {

/// Each task belongs to a *lane*, such as a user. The lanes take turns, and a lane occupies a
/// limited number of threads, so a lane with many tasks doesn't delay the others. Signals are
/// blocked in the threads.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
class task_pool {
public:
  using task = std::function<void()>;

  struct limits {
    std::size_t threads_max = 1;
    std::size_t lane_threads_max = 1;
    std::size_t waiting_max = 1'024;
    std::size_t lane_waiting_max = 1'024;
  };

  explicit task_pool(limits bounds) noexcept : limits_(bounds) {
    // nop
  }
  task_pool(const task_pool&) = delete;
  task_pool& operator=(const task_pool&) = delete;
  ~task_pool() {
    stop();
  }

  /// Returns false if too many tasks are waiting, no thread can start, or the pool has stopped.
  bool run(const std::string& lane, task next);

  /// Waits for the running tasks, and discards the others. Idempotent. Must not be called from a
  /// task.
  void stop();

private:
  struct lane_state {
    std::deque<task> waiting;
    std::size_t running = 0;
    bool is_ready = false; ///< The lane is in `ready_lanes_`.
  };
  using lane_iterator = std::map<std::string, lane_state>::iterator;

  void update_lane(lane_iterator lane);
  bool provide_thread();
  void run_tasks(std::list<std::thread>::iterator self);

  const limits limits_;
  std::mutex mutex_; ///< Guards the following members.
  std::condition_variable lanes_changed_;
  std::map<std::string, lane_state> lanes_;
  std::deque<lane_iterator> ready_lanes_;
  std::size_t waiting_count_ = 0;
  std::size_t idle_threads_ = 0;
  std::list<std::thread> threads_;
  std::thread exited_thread_; ///< The next thread that exits joins it.
  bool is_stopped_ = false;
};

} // namespace quorate::platform
