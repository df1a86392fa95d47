#include "platform/task_thread.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <future>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

namespace quorate::platform {

namespace {

using std::chrono::milliseconds;

/// Returns when all tasks that are due have run.
void wait_for_due_tasks(task_thread& subject) {
  std::promise<void> reached;
  subject.run([&] { reached.set_value(); });
  reached.get_future().wait();
}

TEST(task_thread, runs_tasks_in_fifo_order) {
  std::vector<int> ran;
  task_thread subject;
  for (int i = 0; i < 1'000; ++i)
    subject.run([&ran, i] { ran.push_back(i); });
  wait_for_due_tasks(subject);
  ASSERT_EQ(ran.size(), 1'000U);
  for (int i = 0; i < 1'000; ++i)
    EXPECT_EQ(ran[static_cast<std::size_t>(i)], i);
}

TEST(task_thread, runs_a_delayed_task_when_it_is_due) {
  task_thread subject;
  std::promise<std::chrono::steady_clock::time_point> ran;
  const auto begin = std::chrono::steady_clock::now();
  subject.run_after(std::chrono::hours{1}, [] { ADD_FAILURE() << "an hour early"; });
  subject.run_after(milliseconds{20}, [&] { ran.set_value(std::chrono::steady_clock::now()); });
  wait_for_due_tasks(subject); // Delayed tasks don't block due tasks.
  EXPECT_GE(ran.get_future().get() - begin, milliseconds{20});
}

TEST(task_thread, lets_tasks_add_others) {
  task_thread subject;
  std::promise<std::thread::id> inner;
  std::thread::id outer;
  subject.run([&] {
    outer = std::this_thread::get_id();
    subject.run([&] { inner.set_value(std::this_thread::get_id()); });
  });
  EXPECT_EQ(inner.get_future().get(), outer);
}

/// Returns whether the thread is stopped, and so drops new tasks immediately.
bool is_dropping_new_tasks(task_thread& subject) {
  auto kept = std::make_shared<int>();
  const std::weak_ptr<int> seen{kept};
  subject.run([kept = std::move(kept)] { ADD_FAILURE() << "it was to be dropped"; });
  return seen.expired();
}

TEST(task_thread, stop_waits_for_the_running_task_and_drops_the_rest) {
  task_thread subject;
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

TEST(task_thread, may_stop_before_its_first_task) {
  task_thread subject;
  subject.stop();
  subject.stop();
  EXPECT_TRUE(is_dropping_new_tasks(subject));
}

} // namespace

} // namespace quorate::platform
