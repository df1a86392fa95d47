#include "platform/pool_growth.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <vector>

namespace quorate::platform {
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

} // namespace
} // namespace quorate::platform
