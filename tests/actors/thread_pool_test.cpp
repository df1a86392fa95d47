// Tests when the pool of callback threads grows and shrinks.
#include "actors/process/callbacks/pool_growth.hpp"
#include "actors/process/callbacks/user_threads.hpp"
#include "tests/support/wait_until.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <future>
#include <vector>

namespace quorate::api {
namespace {

/// Returns the pool's size after each interval in which no task finishes. A new worker takes a task
/// and blocks if `workers_get_cpu`, and otherwise stays idle.
std::vector<std::size_t> sizes_without_progress(pool_growth::pool_state pool,
                                                bool workers_get_cpu) {
  pool_growth growth;
  std::vector<std::size_t> sizes;
  for (int interval = 0; interval < 6; ++interval) {
    const auto added = growth.workers_to_add(pool);
    pool.workers += added;
    if (workers_get_cpu)
      pool.queued_tasks -= added;
    else
      pool.idle_workers += added;
    sizes.push_back(pool.workers);
  }
  return sizes;
}

TEST(pool_growth, doubles_its_step_until_each_blocked_task_has_a_worker) {
  EXPECT_EQ(sizes_without_progress({4, 0, 20}, true),
            (std::vector<std::size_t>{5, 7, 11, 19, 24, 24}));
}

TEST(pool_growth, waits_for_workers_that_get_no_processor) {
  EXPECT_EQ(sizes_without_progress({4, 1, 5'000}, false), std::vector<std::size_t>(6, 4));
  EXPECT_EQ(sizes_without_progress({4, 0, 5'000}, false), std::vector<std::size_t>(6, 5));
}

TEST(pool_growth, starts_again_with_one_worker_after_a_task_finishes) {
  pool_growth growth;
  EXPECT_EQ(growth.workers_to_add({4, 0, 100}), 1U);
  EXPECT_EQ(growth.workers_to_add({5, 0, 99}), 2U);
  EXPECT_EQ(growth.workers_to_add({7, 0, 96, true}), 0U);
  EXPECT_EQ(growth.workers_to_add({7, 0, 96}), 1U);
}

TEST(pool_growth, adds_a_sixteenth_to_a_large_pool) {
  EXPECT_EQ(pool_growth{}.workers_to_add({160, 0, 1}), 10U);
}

/// Counts the live threads that have run a task.
struct counted_worker {
  counted_worker() {
    ++alive;
  }
  counted_worker(const counted_worker&) = delete;
  counted_worker& operator=(const counted_worker&) = delete;
  ~counted_worker() {
    --alive;
  }

  static inline std::atomic<std::size_t> alive{0};
};

void run_counted(thread_pool& pool, const std::function<void()>& body) {
  std::function<void()> task = [body] {
    thread_local const counted_worker worker;
    body();
  };
  ASSERT_TRUE(pool.run(task));
}

TEST(thread_pool, releases_surplus_threads_under_a_light_load_and_grows_again) {
  constexpr std::size_t eager_threads = 2;
  constexpr std::size_t blocked_tasks = 40;
  std::atomic<std::size_t> started{0};
  thread_pool pool{thread_pool::thread_lifetime::persistent, eager_threads,
                   std::chrono::milliseconds{100}};
  for (int burst = 0; burst < 2; ++burst) {
    started = 0;
    std::promise<void> unblock;
    const auto unblocked = unblock.get_future().share();
    for (std::size_t i = 0; i < blocked_tasks; ++i)
      run_counted(pool, [&started, unblocked] {
        ++started;
        unblocked.wait();
      });
    EXPECT_TRUE(wait_until([&] { return started == blocked_tasks; }));
    unblock.set_value();
    EXPECT_TRUE(wait_until([&] {
      run_counted(pool, [] {});
      pool.wait_until_idle(std::chrono::minutes{1});
      return counted_worker::alive <= eager_threads;
    }))
      << counted_worker::alive;
  }
  pool.shut_down();
  EXPECT_EQ(counted_worker::alive, 0U);
}

} // namespace
} // namespace quorate::api
