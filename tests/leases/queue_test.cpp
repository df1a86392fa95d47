// Queues and schedules as their users have them, on a cluster in this process: there, each client
// counts as a process of its own.
#include "quorate/queue.hpp"

#include "quorate/local_cluster.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace quorate {
namespace {

using namespace std::chrono_literals;

class queue_of_jobs : public ::testing::Test {
protected:
  queue_of_jobs() {
    local_cluster_options options;
    options.nodes = 1;
    options.deadline = 20s;
    options.work_lease = 1s;
    auto made = local_cluster::start(options);
    if (!made)
      throw std::runtime_error{to_string(made.error())};
    cluster_.emplace(std::move(*made));
  }

  queue jobs() {
    return queue{cluster_->client(), "mails"};
  }

  bool comes_true(const std::function<bool()>& condition) {
    for (int i = 0; i < 2'000 && !condition(); ++i)
      std::this_thread::sleep_for(10ms);
    return condition();
  }
  std::size_t count(job_state which) {
    const auto found = jobs().list(which);
    return found ? found->jobs.size() : SIZE_MAX;
  }

  std::optional<local_cluster> cluster_;
};

TEST_F(queue_of_jobs, has_each_done_once_and_keeps_its_result) {
  auto mails = jobs();
  for (int i = 0; i < 100; ++i) {
    const auto added = mails.add("job" + std::to_string(i), std::to_string(i));
    ASSERT_TRUE(added) << to_string(added.error());
    EXPECT_TRUE(*added);
  }
  EXPECT_EQ(mails.add("job1", "again").value(), false);
  std::atomic<int> sum{0};
  const auto work = [&sum](const job& x) -> result<std::string> {
    sum += std::stoi(x.value);
    return "did " + x.value;
  };
  const auto first = jobs().work(3, work);
  const auto second = jobs().work(3, work);
  ASSERT_TRUE(first && second);
  EXPECT_TRUE(comes_true([&] { return count(job_state::done) == 100; }));
  EXPECT_EQ(sum, 99 * 100 / 2);
  EXPECT_EQ(count(job_state::waiting), 0U);
  EXPECT_EQ(mails.add("job1", "again").value(), false);
  const auto done = mails.list(job_state::done);
  ASSERT_TRUE(done);
  for (const auto& each : done->jobs)
    EXPECT_EQ("did " + each.name.substr(3), each.value);
}

TEST_F(queue_of_jobs, tries_again_what_fails_and_puts_it_aside_in_the_end) {
  auto mails = jobs();
  ASSERT_TRUE(mails.add("bad", "value"));
  work_options how;
  how.attempts_max = 3;
  how.first_pause = 10ms;
  std::atomic<std::uint32_t> last{0};
  std::atomic<bool> works{false};
  const auto workers = mails.work(
    1,
    [&](const job& x) -> result<std::string> {
      last = x.attempt;
      return works ? result<std::string>{"ok"}
                   : make_error(errc::invalid_argument, "not today\n1 2 3 nor tomorrow");
    },
    how);
  ASSERT_TRUE(workers);
  ASSERT_TRUE(comes_true([&] { return count(job_state::failed) == 1; }));
  EXPECT_EQ(last, 3U);
  const auto failed = mails.list(job_state::failed);
  EXPECT_EQ(failed->jobs.front().why, "not today");
  EXPECT_EQ(failed->jobs.front().value, "value");
  works = true;
  EXPECT_TRUE(mails.retry("bad").value());
  EXPECT_TRUE(comes_true([&] { return count(job_state::done) == 1; }));
}

TEST_F(queue_of_jobs, tells_whoever_does_a_job_that_it_was_cancelled) {
  auto mails = jobs();
  ASSERT_TRUE(mails.add("long", ""));
  std::atomic<bool> began{false};
  std::atomic<bool> was_told{false};
  auto workers = mails.work(1, [&](const job& x) -> result<std::string> {
    began = true;
    while (x.is_wanted())
      std::this_thread::sleep_for(1ms);
    was_told = true;
    return "nobody wants that";
  });
  ASSERT_TRUE(workers);
  ASSERT_TRUE(comes_true([&] { return began.load(); }));
  EXPECT_EQ(count(job_state::running), 1U);
  EXPECT_TRUE(mails.cancel("long").value());
  EXPECT_TRUE(comes_true([&] { return was_told.load(); }));
  workers->drain();
  EXPECT_EQ(count(job_state::done), 0U);
  EXPECT_FALSE(mails.cancel("long").value());
}

TEST_F(queue_of_jobs, does_what_matters_first_and_what_is_due) {
  auto mails = jobs();
  ASSERT_TRUE(mails.add("first", ""));
  std::mutex mutex;
  std::string order;
  std::atomic<bool> goes_on{false};
  const auto workers = mails.work(1, [&](const job& x) -> result<std::string> {
    while (!goes_on)
      std::this_thread::sleep_for(1ms);
    const std::lock_guard guard{mutex};
    order += x.name + ' ';
    return "";
  });
  ASSERT_TRUE(workers);
  ASSERT_TRUE(comes_true([&] { return count(job_state::running) == 1; }));
  ASSERT_TRUE(mails.add("later", "", {9, 500ms}));
  ASSERT_TRUE(mails.add("small", "", {1, {}}));
  ASSERT_TRUE(mails.add("large", "", {2, {}}));
  std::this_thread::sleep_for(100ms); // Until the worker knows of them all.
  goes_on = true;
  ASSERT_TRUE(comes_true([&] { return count(job_state::done) == 4; }));
  const std::lock_guard guard{mutex};
  EXPECT_EQ(order, "first large small later ");
}

TEST_F(queue_of_jobs, is_filled_by_schedules) {
  auto mails = jobs();
  ASSERT_TRUE(mails.schedule("tick", "every 1s", "x"));
  const auto wrong = mails.schedule("tick", "cron 61 * * * *", "x");
  ASSERT_FALSE(wrong);
  EXPECT_EQ(wrong.error().code, errc::invalid_argument);
  EXPECT_FALSE(mails.schedule("tick", "cron 1 * * * * Mars/Olympus", "x"));
  std::atomic<int> turns{0};
  const auto workers = mails.work(1, [&](const job& x) -> result<std::string> {
    turns += x.value == "x" && x.name.rfind("tick@", 0) == 0 ? 1 : 0;
    return "";
  });
  ASSERT_TRUE(workers);
  EXPECT_TRUE(comes_true([&] { return turns == 2; }));
  const auto all = mails.schedules();
  ASSERT_TRUE(all);
  ASSERT_EQ(all->size(), 1U);
  EXPECT_EQ(all->front().rule, "every 1s");
  EXPECT_FALSE(all->front().all_missed);
  ASSERT_TRUE(mails.schedule("tick", "every 1h", "x", {7, true}));
  const auto now = mails.schedules().value().front();
  EXPECT_EQ(now.rule, "every 1h");
  EXPECT_EQ(now.priority, 7);
  EXPECT_TRUE(now.all_missed);
  EXPECT_TRUE(mails.unschedule("tick").value());
}

TEST_F(queue_of_jobs, stores_intervals_in_a_form_that_older_workers_can_read) {
  auto mails = jobs();
  for (const auto& [typed, stored] : {std::pair{"every 1m30s", "every 90s"},
                                      {"every 1.5h", "every 90m"},
                                      {"every 60s", "every 60s"}}) {
    ASSERT_TRUE(mails.schedule("tick", typed, "x"));
    EXPECT_EQ(mails.schedules().value().front().rule, stored);
  }
}

} // namespace
} // namespace quorate
