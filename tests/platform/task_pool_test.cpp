#include "platform/task_pool.hpp"

#include "tests/support/wait_until.hpp"

#include <gtest/gtest.h>
#include <pthread.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <future>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace quorate::platform {
namespace {

using std::chrono::milliseconds;

bool is_accepted(task_pool& pool, const std::string& lane, task_pool::task next) {
  return pool.try_run(lane, next);
}

TEST(task_pool, serves_other_lanes_while_a_lane_is_full) {
  std::promise<void> entered;
  std::promise<void> released;
  std::promise<void> other_ran;
  std::promise<void> last_ran;
  task_pool pool{{.name = "test", .threads_max = 2, .lane_threads_max = 1, .lane_waiting_max = 1}};
  ASSERT_TRUE(is_accepted(pool, "slow", [&] {
    entered.set_value();
    released.get_future().wait();
  }));
  entered.get_future().wait();
  EXPECT_TRUE(is_accepted(pool, "slow", [&] { last_ran.set_value(); }));
  EXPECT_FALSE(is_accepted(pool, "slow", [] {}));
  EXPECT_TRUE(is_accepted(pool, "other", [&] { other_ran.set_value(); }));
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
  task_pool pool{{.name = "test", .threads_max = 8, .lane_threads_max = 3}};
  for (int i = 0; i < task_count; ++i)
    ASSERT_TRUE(is_accepted(pool, std::to_string(i % 5), [&] {
      if (++count == task_count)
        all_ran.set_value();
    }));
  all_ran.get_future().wait();
  pool.stop();
  EXPECT_FALSE(is_accepted(pool, "", [&] { ++count; }));
  EXPECT_EQ(count, task_count);
}

/// Returns when all tasks that are due have run.
void wait_for_due_tasks(task_pool& subject) {
  std::promise<void> reached;
  subject.run([&] { reached.set_value(); });
  reached.get_future().wait();
}

TEST(task_pool, runs_tasks_in_fifo_order) {
  std::vector<int> ran;
  task_pool subject{"test"};
  for (int i = 0; i < 1'000; ++i)
    subject.run([&ran, i] { ran.push_back(i); });
  wait_for_due_tasks(subject);
  ASSERT_EQ(ran.size(), 1'000U);
  for (int i = 0; i < 1'000; ++i)
    EXPECT_EQ(ran[static_cast<std::size_t>(i)], i);
}

TEST(task_pool, runs_a_delayed_task_when_it_is_due) {
  task_pool subject{"test"};
  std::promise<std::chrono::steady_clock::time_point> ran;
  const auto begin = std::chrono::steady_clock::now();
  subject.run_after(std::chrono::hours{1}, [] { ADD_FAILURE() << "an hour early"; });
  subject.run_after(milliseconds{20}, [&] { ran.set_value(std::chrono::steady_clock::now()); });
  wait_for_due_tasks(subject); // Delayed tasks don't block due tasks.
  EXPECT_GE(ran.get_future().get() - begin, milliseconds{20});
}

TEST(task_pool, lets_tasks_add_others) {
  task_pool subject{"test"};
  std::promise<std::thread::id> inner;
  std::thread::id outer;
  subject.run([&] {
    outer = std::this_thread::get_id();
    subject.run([&] { inner.set_value(std::this_thread::get_id()); });
  });
  EXPECT_EQ(inner.get_future().get(), outer);
}

/// Returns whether the pool is stopped, and so drops new tasks immediately.
bool is_dropping_new_tasks(task_pool& subject) {
  auto kept = std::make_shared<int>();
  const std::weak_ptr<int> seen{kept};
  subject.run([kept = std::move(kept)] { ADD_FAILURE() << "it was to be dropped"; });
  return seen.expired();
}

TEST(task_pool, stop_waits_for_the_running_task_and_drops_the_rest) {
  task_pool subject{"test"};
  std::promise<void> begun;
  bool ended = false;
  subject.run([&] {
    begun.set_value();
    while (!is_dropping_new_tasks(subject))
      std::this_thread::yield();
    ended = true;
  });
  begun.get_future().wait();
  subject.stop();
  EXPECT_TRUE(ended);
  EXPECT_TRUE(is_dropping_new_tasks(subject));
}

TEST(task_pool, may_stop_before_its_first_task) {
  task_pool subject{"test"};
  subject.stop();
  subject.stop();
  EXPECT_TRUE(is_dropping_new_tasks(subject));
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

TEST(task_pool, releases_surplus_threads_under_a_light_load_and_grows_again) {
  constexpr std::size_t kept_threads = 2;
  constexpr std::size_t blocked_tasks = 40;
  std::atomic<std::size_t> started{0};
  task_pool pool{{.name = "test",
                  .threads_max = pool_settings::unlimited,
                  .eager_threads = kept_threads,
                  .kept_threads = kept_threads,
                  .idle_timeout = milliseconds{100}}};
  const auto run_counted = [&pool](const task_pool::task& body) {
    pool.run([body] {
      thread_local const counted_worker worker;
      body();
    });
  };
  for (int burst = 0; burst < 2; ++burst) {
    started = 0;
    std::promise<void> unblock;
    const auto unblocked = unblock.get_future().share();
    for (std::size_t i = 0; i < blocked_tasks; ++i)
      run_counted([&started, unblocked] {
        ++started;
        unblocked.wait();
      });
    EXPECT_TRUE(wait_until([&] { return started == blocked_tasks; }));
    unblock.set_value();
    EXPECT_TRUE(wait_until([&] {
      run_counted([] {});
      pool.wait_until_idle(std::chrono::steady_clock::now() + std::chrono::minutes{1});
      return counted_worker::alive <= kept_threads;
    }))
      << counted_worker::alive;
  }
  pool.finish();
  EXPECT_EQ(counted_worker::alive, 0U);
}

TEST(task_pool, keeps_a_thread_for_a_delayed_task) {
  std::promise<void> ran;
  task_pool pool{{.name = "test", .kept_threads = 0, .idle_timeout = milliseconds{1}}};
  pool.run_after(milliseconds{50}, [&] { ran.set_value(); });
  EXPECT_EQ(ran.get_future().wait_for(std::chrono::minutes{1}), std::future_status::ready);
}

TEST(task_pool, finishes_the_waiting_tasks) {
  int count = 0;
  task_pool pool{"test"};
  for (int i = 0; i < 1'000; ++i)
    pool.run([&count] { ++count; });
  pool.finish();
  EXPECT_EQ(count, 1'000);
  EXPECT_TRUE(is_dropping_new_tasks(pool));
}

TEST(task_pool, may_be_destroyed_by_its_own_task) {
  const auto destroyed = std::make_shared<std::promise<void>>();
  std::promise<void> released;
  auto pool = std::make_shared<task_pool>("test");
  pool->run([pool, destroyed, is_last_owner = released.get_future().share()]() mutable {
    is_last_owner.wait();
    pool.reset();
    destroyed->set_value();
  });
  pool.reset();
  released.set_value();
  EXPECT_EQ(destroyed->get_future().wait_for(std::chrono::minutes{1}), std::future_status::ready);
}

TEST(task_pool, names_its_threads) {
  std::array<char, 16> name{};
  task_pool pool{"q.named"};
  pool.run([&name] { pthread_getname_np(pthread_self(), name.data(), name.size()); });
  pool.finish();
  EXPECT_STREQ(name.data(), "q.named");
}

TEST(task_pool, starts_the_tasks_of_a_lane_in_order_with_any_settings) {
  for (unsigned seed = 1; seed <= 50; ++seed) {
    std::mt19937 random{seed};
    std::array<std::vector<int>, 4> ran;
    std::array<std::vector<int>, 4> submitted;
    task_pool pool{{.name = "test",
                    .threads_max = 1 + random() % 4,
                    .lane_threads_max = 1,
                    .eager_threads = 1 + random() % 4,
                    .kept_threads = random() % 2,
                    .idle_timeout = milliseconds{random() % 2}}};
    for (int i = 0; i < 200; ++i) {
      const auto lane = random() % ran.size();
      submitted.at(lane).push_back(i);
      ASSERT_TRUE(
        is_accepted(pool, std::string(lane, 'a'), [&ran, lane, i] { ran.at(lane).push_back(i); }));
      if (random() % 8 == 0)
        std::this_thread::yield();
    }
    pool.finish();
    EXPECT_EQ(ran, submitted) << "seed " << seed;
  }
}

} // namespace
} // namespace quorate::platform
