// Tests the public queue and schedule API.
#include "tests/queues/queue_of_jobs.hpp"
#include "tests/support/wait_until.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <future>
#include <mutex>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace quorate {
namespace {

using namespace std::chrono_literals;

TEST_F(queue_of_jobs, runs_each_job_once_and_keeps_its_result) {
  auto mails = open_queue();
  for (int i = 0; i < 100; ++i) {
    const auto added = mails.add("job" + std::to_string(i), std::to_string(i));
    ASSERT_TRUE(added) << to_string(added.error());
    EXPECT_TRUE(*added);
  }
  EXPECT_EQ(mails.add("job1", "again").value(), false);
  std::atomic<int> sum{0};
  const auto handler = [&sum](const job& x) -> result<std::string> {
    sum += std::stoi(x.value);
    return "did " + x.value;
  };
  const auto first = open_queue().work(3, handler);
  const auto second = open_queue().work(3, handler);
  ASSERT_TRUE(first && second);
  EXPECT_TRUE(wait_until([&] { return count_jobs(job_state::done) == 100; }));
  EXPECT_EQ(sum, 99 * 100 / 2);
  EXPECT_EQ(count_jobs(job_state::waiting), 0U);
  EXPECT_EQ(mails.add("job1", "again").value(), false);
  const auto done = mails.list(job_state::done);
  ASSERT_TRUE(done);
  for (const auto& each : done->jobs)
    EXPECT_EQ("did " + each.name.substr(3), each.value);
}

TEST_F(queue_of_jobs, lets_a_handler_postpone_a_job_and_then_refuse_it) {
  auto mails = open_queue();
  ASSERT_TRUE(mails.add("job", ""));
  std::vector<attempt_report> reports;
  work_options options;
  options.attempts_max = 1;
  options.longest_pause = 10ms;
  options.on_attempt_ended = [&](const attempt_report& x) { reports.push_back(x); };
  std::atomic<bool> waits{true};
  auto workers = mails.work(
    1, [&](const job&) { return waits ? postpone("later") : refuse("never"); }, options);
  ASSERT_TRUE(wait_until(
    [&] { return mails.find("job").value()->cause == "(postponed by its worker) later"; }));
  waits = false;
  ASSERT_TRUE(wait_until([&] { return mails.find("job").value()->is_refused; }));
  workers->drain();
  EXPECT_TRUE(reports.front().is_postponed && !reports.front().is_dead_letter);
  EXPECT_TRUE(reports.back().is_refused && !reports.back().is_dead_letter);
  EXPECT_EQ(reports.back().cause, "never");
  EXPECT_EQ(reports.back().attempt, 1U);
  EXPECT_FALSE(mails.add("job", "").value());
}

TEST_F(queue_of_jobs, retries_a_failing_job_and_then_dead_letters_it) {
  auto mails = open_queue();
  ASSERT_TRUE(mails.add("bad", "value"));
  work_options options;
  options.attempts_max = 3;
  options.first_pause = 10ms;
  std::atomic<std::uint32_t> last{0};
  std::atomic<bool> works{false};
  const auto workers = mails.work(
    1,
    [&](const job& x) -> result<std::string> {
      last = x.attempt;
      return works ? result<std::string>{"ok"}
                   : make_error(errc::invalid_argument, "not today\n1 2 3 nor tomorrow");
    },
    options);
  ASSERT_TRUE(workers);
  ASSERT_TRUE(wait_until([&] { return count_jobs(job_state::failed) == 1; }));
  EXPECT_EQ(last, 3U);
  const auto failed = mails.list(job_state::failed);
  EXPECT_EQ(failed->jobs.front().why, "not today");
  EXPECT_EQ(failed->jobs.front().cause, "not today\n1 2 3 nor tomorrow");
  EXPECT_NE(failed->jobs.front().failed_ms, 0U);
  EXPECT_EQ(failed->jobs.front().value, "value");
  works = true;
  EXPECT_TRUE(mails.retry("bad").value());
  EXPECT_TRUE(wait_until([&] { return count_jobs(job_state::done) == 1; }));
}

TEST_F(queue_of_jobs, notifies_the_handler_of_a_cancellation) {
  auto mails = open_queue();
  ASSERT_TRUE(mails.add("long", ""));
  std::atomic<bool> began{false};
  std::atomic<bool> saw_cancellation{false};
  auto workers = mails.work(1, [&](const job& x) -> result<std::string> {
    began = true;
    while (x.is_wanted())
      std::this_thread::sleep_for(1ms);
    saw_cancellation = true;
    return "nobody wants that";
  });
  ASSERT_TRUE(workers);
  ASSERT_TRUE(wait_until([&] { return began.load(); }));
  EXPECT_EQ(count_jobs(job_state::running), 1U);
  EXPECT_TRUE(mails.cancel("long").value());
  EXPECT_TRUE(wait_until([&] { return saw_cancellation.load(); }));
  workers->drain();
  EXPECT_EQ(count_jobs(job_state::done), 0U);
  EXPECT_FALSE(mails.cancel("long").value());
}

TEST_F(queue_of_jobs, runs_due_jobs_in_priority_order) {
  auto mails = open_queue();
  ASSERT_TRUE(mails.add("first", ""));
  std::mutex mutex;
  std::string order;
  std::atomic<bool> may_continue{false};
  const auto workers = mails.work(1, [&](const job& x) -> result<std::string> {
    while (!may_continue)
      std::this_thread::sleep_for(1ms);
    const std::lock_guard guard{mutex};
    order += x.name + ' ';
    return "";
  });
  ASSERT_TRUE(workers);
  ASSERT_TRUE(wait_until([&] { return count_jobs(job_state::running) == 1; }));
  ASSERT_TRUE(mails.add("not due", "", {9, 1h}));
  ASSERT_TRUE(mails.add("small", "", {1, {}}));
  ASSERT_TRUE(mails.add("large", "", {2, {}}));
  std::this_thread::sleep_for(100ms); // Let the worker learn of all jobs.
  may_continue = true;
  ASSERT_TRUE(wait_until([&] { return count_jobs(job_state::done) == 3; }));
  ASSERT_TRUE(mails.add("later", "", {9, 300ms}));
  ASSERT_TRUE(wait_until([&] { return count_jobs(job_state::done) == 4; }));
  const std::lock_guard guard{mutex};
  EXPECT_EQ(order, "first large small later ");
}

TEST_F(queue_of_jobs, is_filled_by_schedules) {
  auto mails = open_queue();
  ASSERT_TRUE(mails.schedule("tick", "every 1s", "x"));
  const auto wrong = mails.schedule("tick", "cron 61 * * * *", "x");
  ASSERT_FALSE(wrong);
  EXPECT_EQ(wrong.error().code, errc::invalid_argument);
  EXPECT_FALSE(mails.schedule("tick", "cron 1 * * * * Mars/Olympus", "x"));
  std::atomic<int> occurrences{0};
  const auto workers = mails.work(1, [&](const job& x) -> result<std::string> {
    occurrences += x.value == "x" && x.name.rfind("tick@", 0) == 0 ? 1 : 0;
    return "";
  });
  ASSERT_TRUE(workers);
  EXPECT_TRUE(wait_until([&] { return occurrences == 2; }));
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
  auto mails = open_queue();
  for (const auto& [typed, stored] : {std::pair{"every 1m30s", "every 90s"},
                                      {"every 1.5h", "every 90m"},
                                      {"every 60s", "every 60s"}}) {
    ASSERT_TRUE(mails.schedule("tick", typed, "x"));
    EXPECT_EQ(mails.schedules().value().front().rule, stored);
  }
}

TEST_F(queue_of_jobs, keeps_the_due_time_of_a_schedule_that_is_declared_again) {
  auto mails = open_queue();
  ASSERT_TRUE(mails.schedule("tick", "every 1h", "x"));
  const auto due_ms = mails.schedules().value().front().next_ms;
  const auto written = cluster_->client().put("marker", "").value();
  std::this_thread::sleep_for(5ms);
  ASSERT_TRUE(mails.schedule("tick", "@every 1h", "x"));
  EXPECT_EQ(cluster_->client().put("marker", "").value().value, written.value + 1);
  ASSERT_TRUE(mails.schedule("tick", "every 1h", "another value"));
  EXPECT_EQ(mails.schedules().value().front().next_ms, due_ms);
}

TEST_F(queue_of_jobs, gets_jobs_atomically_from_transactions_and_procedures) {
  auto store = cluster_->client();
  for (const auto* name : {"first", "second"}) {
    txn order{{is_absent("order")}, {put_request{"order", name}}};
    ASSERT_TRUE(enqueue(order, "mails", name, "from a transaction"));
    ASSERT_TRUE(store.run(order));
  }
  EXPECT_EQ(store.call("order", "first").error().code, errc::precondition_failed);
  EXPECT_EQ(store.call("order", "third").value().answer, "added");
  EXPECT_FALSE(store.call("order", "refused"));
  std::set<std::string> names;
  const auto waiting = open_queue().list(job_state::waiting);
  for (const auto& each : waiting.value().jobs)
    names.insert(each.name);
  EXPECT_EQ(names, (std::set<std::string>{"first", "third"}));
}

TEST_F(queue_of_jobs, fails_a_transaction_whose_job_has_a_value_and_a_taken_name) {
  auto store = cluster_->client();
  auto mails = open_queue();
  const auto run = [&](const std::string& value) {
    txn order{{}, {put_request{"order", "new"}}};
    EXPECT_TRUE(enqueue(order, "mails", "job", value));
    const auto done = store.run(order);
    return done ? errc::none : done.error().code;
  };
  ASSERT_TRUE(mails.add("job", "first").value());
  EXPECT_EQ(run("second"), errc::precondition_failed);
  ASSERT_TRUE(mails.complete(mails.claim({}).value().value().handle, std::string{}).value());
  EXPECT_EQ(run("second"), errc::precondition_failed);
  EXPECT_FALSE(store.get("order").value());
  EXPECT_EQ(run(""), errc::none);
  EXPECT_EQ(count_jobs(job_state::waiting), 0U);

  txn twice;
  ASSERT_TRUE(enqueue(twice, "mails", "other", "1"));
  EXPECT_EQ(enqueue(twice, "mails", "other", "2").error().code, errc::precondition_failed);
}

TEST(work_options, by_default_retry_a_job_for_over_a_day_and_then_keep_it) {
  const work_options options;
  std::chrono::milliseconds shortest{};
  auto pause = options.first_pause;
  for (std::uint32_t attempt = 1; attempt < options.attempts_max; ++attempt) {
    shortest += pause / 2;
    pause = std::min(2 * pause, options.longest_pause);
  }
  EXPECT_GT(shortest, 24h);
  EXPECT_EQ(options.failed_retention, 0ms);
}

TEST_F(queue_of_jobs, runs_as_many_jobs_at_a_time_as_it_was_asked_to) {
  constexpr int concurrency = 200;
  auto mails = open_queue();
  for (int i = 0; i < concurrency + 1; ++i)
    ASSERT_TRUE(mails.add(std::to_string(i), ""));
  std::atomic<int> running{0};
  std::promise<void> release;
  const auto workers = mails.work(
    concurrency, [&, released = release.get_future().share()](const job&) -> result<std::string> {
      ++running;
      released.wait();
      return "";
    });
  EXPECT_TRUE(wait_until([&] { return running == concurrency; }));
  EXPECT_EQ(mails.clear(job_state::waiting).value(), 1U);
  release.set_value();
  EXPECT_TRUE(wait_until([&] { return count_jobs(job_state::done) == concurrency; }));
}

TEST_F(queue_of_jobs, dead_letters_rejected_jobs_and_retries_them_all) {
  auto mails = open_queue();
  ASSERT_TRUE(mails.add("rejects", "") && mails.add("throws", ""));
  work_options options;
  options.attempts_max = 2;
  options.first_pause = 1ms;
  auto workers = mails.work(
    2,
    [](const job& x) -> result<std::string> {
      if (x.name == "throws")
        throw std::runtime_error{"out of stamps"};
      return make_error(errc::job_rejected, "no such address");
    },
    options);
  ASSERT_TRUE(wait_until([&] { return count_jobs(job_state::failed) == 2; }));
  const auto failed = mails.list(job_state::failed).value().jobs;
  EXPECT_EQ(failed[0].attempts, 1U);
  EXPECT_EQ(failed[1].why, "The handler threw an exception: out of stamps");
  ASSERT_TRUE(mails.pause().value());
  EXPECT_EQ(mails.retry_all().value(), 2U);
  const auto info = list_queues(cluster_->client()).value().at(0);
  EXPECT_TRUE(info.paused);
  EXPECT_EQ(std::tie(info.name, info.ready, info.failed, info.workers),
            std::make_tuple("mails", 2U, 0U, 1U));
}

TEST_F(queue_of_jobs, lists_the_jobs_with_a_prefix_from_all_shards) {
  auto mails = open_queue();
  std::vector<new_job> jobs{{"a"}, {"a%2F"}, {"b/1"}};
  std::multiset<std::string> expected;
  for (int i = 0; i < 300; ++i)
    jobs.push_back({*expected.insert("a/" + std::to_string(i))});
  ASSERT_TRUE(mails.add_batch(jobs));
  ASSERT_TRUE(mails.schedule("a/schedule", "@yearly", ""));
  ASSERT_FALSE(mails.claim_batch(1'000, {"worker", 1h, 60s}).value().empty());
  const auto names_in = [&](job_state state, const std::string& name_prefix) {
    std::multiset<std::string> out;
    job_page page;
    do {
      page = mails.list(state, page.next, 7, name_prefix).value();
      for (const auto& each : page.jobs)
        if (each.name.rfind("a/", 0) == 0 || !name_prefix.empty())
          out.insert(each.name);
    } while (!page.next.empty());
    return out;
  };
  EXPECT_EQ(names_in(job_state::waiting, "a/"), expected);
  EXPECT_EQ(names_in(job_state::running, "a/"), names_in(job_state::running, ""));
}

TEST_F(queue_of_jobs, changes_a_listed_job_only_while_it_is_as_listed) {
  auto mails = open_queue();
  const auto listed = [&](job_state state) {
    return mails.list(state, "", 1, "j").value().jobs.at(0);
  };
  const auto cancel = [&](const job_info& x) {
    return mails.cancel(x.name, x.state, x.modified).value();
  };
  const auto claim = [&] { return mails.claim({"worker", 1h, 60s}).value().value().handle; };
  const auto rejection = make_error(errc::job_rejected, "no");
  ASSERT_TRUE(mails.add("job", ""));
  const auto waiting = listed(job_state::waiting);
  auto handle = claim();
  EXPECT_FALSE(cancel(waiting));
  const auto running = listed(job_state::waiting);
  EXPECT_EQ(running.state, job_state::running);
  ASSERT_TRUE(mails.complete(handle, rejection).value());
  const auto failed = listed(job_state::failed);
  EXPECT_TRUE(mails.retry("job", failed.modified).value());
  handle = claim();
  EXPECT_FALSE(cancel(failed));
  EXPECT_FALSE(cancel(running));
  EXPECT_FALSE(mails.cancel("job", job_state::failed, {}).value());
  ASSERT_TRUE(mails.complete(handle, rejection).value());
  EXPECT_FALSE(mails.retry("job", failed.modified).value());
  EXPECT_TRUE(mails.retry("job").value());
  handle = claim();
  EXPECT_TRUE(cancel(listed(job_state::running)));
  EXPECT_FALSE(mails.find("job").value());
}

TEST_F(queue_of_jobs, has_one_worker_per_process_at_a_time) {
  const auto store = cluster_->client();
  queue mails{store, "mails"};
  const auto handler = [](const job&) -> result<std::string> { return ""; };
  const auto keeps_lease = queue{store, "other"}.work(1, handler);
  for (std::size_t round = 1; round <= 3; ++round) {
    const auto workers = mails.work(1, handler);
    ASSERT_TRUE(workers);
    EXPECT_EQ(mails.work(1, handler).error().code, errc::invalid_argument);
    ASSERT_TRUE(mails.add(std::to_string(round), ""));
    EXPECT_TRUE(wait_until([&] { return count_jobs(job_state::done) == round; }));
  }
}

TEST_F(queue_of_jobs, keeps_manual_claims_until_cancellation_or_timeout) {
  auto mails = open_queue();
  EXPECT_FALSE(mails.claim({}).value());
  ASSERT_TRUE(mails.add("cancelled", "") && mails.add("late", "", {0, {}, 1ms}));
  const auto cancelled = mails.claim({}).value().value().handle;
  EXPECT_TRUE(mails.heartbeat(cancelled).value());
  ASSERT_TRUE(mails.cancel("cancelled").value());
  EXPECT_FALSE(mails.heartbeat(cancelled).value());
  EXPECT_FALSE(mails.complete(cancelled, std::string{}).value());
  const auto late = mails.claim({}).value().value().handle;
  std::this_thread::sleep_for(5ms);
  EXPECT_FALSE(mails.complete(late, std::string{}).value());
  EXPECT_EQ(mails.list(job_state::waiting).value().jobs.at(0).why, "The job timed out.");
}

} // namespace
} // namespace quorate
