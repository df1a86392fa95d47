#include "platform/task_pool.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <future>

namespace quorate::platform {
namespace {

TEST(task_pool, serves_other_lanes_while_a_lane_is_full) {
  std::promise<void> entered;
  std::promise<void> released;
  std::promise<void> other_ran;
  std::promise<void> last_ran;
  task_pool pool{{2, 1, 10, 1}};
  ASSERT_TRUE(pool.run("slow", [&] {
    entered.set_value();
    released.get_future().wait();
  }));
  entered.get_future().wait();
  EXPECT_TRUE(pool.run("slow", [&] { last_ran.set_value(); }));
  EXPECT_FALSE(pool.run("slow", [] {}));
  EXPECT_TRUE(pool.run("other", [&] { other_ran.set_value(); }));
  other_ran.get_future().wait();
  const auto last = last_ran.get_future();
  EXPECT_EQ(last.wait_for(std::chrono::seconds{0}), std::future_status::timeout);
  released.set_value();
  last.wait();
}

TEST(task_pool, runs_each_task_once_and_none_after_it_has_stopped) {
  constexpr int task_count = 2'000;
  std::atomic<int> count{0};
  std::promise<void> all_ran;
  task_pool pool{{8, 3, task_count, task_count}};
  for (int i = 0; i < task_count; ++i)
    ASSERT_TRUE(pool.run(std::to_string(i % 5), [&] {
      if (++count == task_count)
        all_ran.set_value();
    }));
  all_ran.get_future().wait();
  pool.stop();
  EXPECT_FALSE(pool.run("", [&] { ++count; }));
  EXPECT_EQ(count, task_count);
}

} // namespace
} // namespace quorate::platform
