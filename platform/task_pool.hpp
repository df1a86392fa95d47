// The executor for blocking and delayed tasks. Its threads start on demand.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <utility>

namespace quorate::platform {

/// The defaults describe one thread with an unbounded queue.
struct pool_settings {
  static constexpr auto unlimited = std::numeric_limits<std::size_t>::max();

  const char* name; ///< The threads' name, of up to 15 bytes.
  std::size_t threads_max = 1;
  std::size_t lane_threads_max = unlimited;
  std::size_t waiting_max = unlimited;
  std::size_t lane_waiting_max = unlimited;
  /// This many threads start as soon as tasks wait. Further threads start only while no task
  /// finishes (`pool_growth`), because a thread for each short task would cost more than the task.
  std::size_t eager_threads = unlimited;
  std::size_t kept_threads = 1; ///< Further threads exit after `idle_timeout`.
  std::chrono::milliseconds idle_timeout{2'000};
  /// Runs on each thread that runs tasks, and must call `loop`.
  void (*thread_main)(const std::function<void()>& loop) = [](const auto& loop) { loop(); };
};

/// Each task belongs to a *lane*, such as a user. A lane's tasks start in order. The lanes take
/// turns, so a lane with many tasks doesn't delay the others. Tasks must not throw.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
class task_pool {
public:
  using task = std::function<void()>;

  explicit task_pool(const pool_settings& settings);
  /// Creates a pool with one thread, which runs the tasks in the order of their due times.
  explicit task_pool(const char* name) : task_pool(pool_settings{name}) {
    // nop
  }
  task_pool(const task_pool&) = delete;
  task_pool& operator=(const task_pool&) = delete;
  ~task_pool() {
    stop();
  }

  /// Moves from `next`, or returns false if too many tasks are waiting, no thread can start, or the
  /// pool has stopped.
  [[nodiscard]] bool try_run(const std::string& lane, task& next);
  /// Queues a task in the lane "", whatever the number of waiting tasks. A stopped pool discards
  /// the task. Throws `std::system_error` if the pool has no thread, and can't start one.
  void run(task next) {
    run_after({}, std::move(next));
  }
  void run_after(std::chrono::milliseconds delay, task next);

  /// Waits until no task is running or waiting for a thread, or until the deadline.
  void wait_until_idle(std::chrono::steady_clock::time_point deadline);
  /// Refuses new tasks, waits for the running and the waiting tasks, and stops. Must not be called
  /// from a task.
  void finish();
  /// Waits for the running tasks, except the caller's, and discards the others. Idempotent.
  void stop();

private:
  class state;
  const std::shared_ptr<state> state_; ///< Shared with the threads, as a task may destroy the pool.
};

} // namespace quorate::platform
