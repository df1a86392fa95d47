// Tests batches, settings, the status of a job, and completions with writes, in the public API.
#include "tests/queues/queue_of_jobs.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>

#include <atomic>
#include <future>
#include <tuple>
#include <vector>

namespace quorate {
namespace {

using namespace std::chrono_literals;

std::vector<new_job> numbered_jobs(std::size_t count, const std::string& value = "x") {
  std::vector<new_job> out(count, {"", value});
  for (std::size_t i = 0; i < count; ++i)
    out[i].name = std::to_string(i);
  return out;
}

std::string names_of(const std::vector<claimed_job>& claimed) {
  std::string out;
  for (const auto& each : claimed)
    out += each.content.name + ' ';
  return out;
}

TEST_F(queue_of_jobs, adds_claims_and_completes_batches_in_order) {
  auto mails = open_queue();
  ASSERT_TRUE(mails.add("0", "earlier").value());
  auto jobs = numbered_jobs(250);
  jobs.push_back({"249", "a duplicate within one transaction"});
  std::vector<bool> expected(251, true);
  expected.front() = expected.back() = false;
  EXPECT_EQ(mails.add_batch(jobs).value(), expected);

  std::vector<claim_outcome> outcomes;
  for (const auto& batch : {mails.claim_batch(150, {}).value(), mails.claim_batch(150, {}).value()})
    for (const auto& each : batch) {
      ASSERT_EQ(each.content.name, std::to_string(outcomes.size()));
      outcomes.push_back({each.handle, "did " + each.content.name});
    }
  ASSERT_EQ(outcomes.size(), 250U);
  ASSERT_TRUE(mails.cancel("1").value());
  EXPECT_TRUE(mails.complete(outcomes[0].claim, outcomes[0].outcome).value());
  EXPECT_FALSE(mails.heartbeat(outcomes[1].claim).value());
  EXPECT_TRUE(mails.heartbeat(outcomes[2].claim).value()) << "the batch keeps its lease";
  outcomes[0].outcome = std::string{"another result"};
  outcomes[2].outcome = make_error(errc::job_rejected);
  const auto statuses = mails.complete_batch(outcomes);
  for (std::size_t i = 0; i < statuses.size(); ++i)
    EXPECT_EQ(statuses[i].value(), i >= 2) << i;
  EXPECT_EQ(count_jobs(job_state::done), 248U);
  EXPECT_TRUE(wait_until([&] { return cluster_->client().leases().value().size() == 1; }))
    << "only the results have a lease";
}

TEST_F(queue_of_jobs, keeps_the_order_and_the_results_of_adds_that_outlive_their_client) {
  std::vector<std::future<result<bool>>> added;
  {
    auto mails = open_queue();
    for (int i = 0; i < 1'000; ++i)
      added.push_back(mails.async_add(std::to_string(i / 2), ""));
  }
  for (std::size_t i = 0; i < added.size(); ++i)
    ASSERT_EQ(added[i].get().value(), i % 2 == 0) << i;
  const auto claimed = open_queue().claim_batch(1'000, {}).value();
  ASSERT_EQ(claimed.size(), 500U);
  for (std::size_t i = 0; i < claimed.size(); ++i)
    ASSERT_EQ(claimed[i].content.name, std::to_string(i));
}

TEST_F(queue_of_jobs, splits_batches_of_the_largest_values_and_results) {
  auto mails = open_queue();
  const std::string largest(1 << 20, 'x');
  auto jobs = numbered_jobs(20, largest);
  jobs.push_back({"too large", largest + 'x'});
  EXPECT_THAT(mails.add_batch(jobs).error().message, ::testing::HasSubstr("index 20"));
  EXPECT_EQ(count_jobs(job_state::waiting), 0U);
  jobs.pop_back();
  EXPECT_EQ(mails.add_batch(jobs).value(), std::vector(20, true));
  std::vector<claim_outcome> outcomes;
  for (int i = 0; i < 20 && outcomes.size() < 20; ++i) {
    const auto batch = mails.claim_batch(20, {}).value();
    for (const auto& each : batch)
      outcomes.push_back({each.handle, largest});
  }
  EXPECT_EQ(outcomes.size(), 20U);
  for (const auto& recorded : mails.complete_batch(outcomes))
    EXPECT_TRUE(recorded.value());
}

TEST_F(queue_of_jobs, starts_the_jobs_of_a_transaction_or_a_procedure_in_their_order) {
  txn steps;
  for (const auto* name : {"step/2", "step/10", "step/2", "step/1"})
    ASSERT_TRUE(enqueue(steps, "mails", name, ""));
  const auto written = cluster_->client().run(steps).value();
  EXPECT_FALSE(std::get<std::shared_ptr<const txn_result>>(written.steps.at(2))->succeeded);
  ASSERT_TRUE(cluster_->client().call("countdown", ""));
  EXPECT_EQ(names_of(open_queue().claim_batch(10, {}).value()), "step/2 step/10 step/1 3 2 1 ");
}

TEST_F(queue_of_jobs, shows_the_state_of_a_job_until_an_operator_clears_its_result) {
  auto mails = open_queue();
  const auto find = [&] { return mails.find("job").value().value(); };
  EXPECT_FALSE(mails.find("job").value());
  ASSERT_TRUE(mails.add("job", "value"));
  EXPECT_EQ(find().state, job_state::waiting);
  auto claim = mails.claim({"tester"}).value().value().handle;
  EXPECT_EQ(std::tuple(find().state, find().process), std::tuple(job_state::running, "tester"));
  ASSERT_TRUE(mails.complete(claim, make_error(errc::job_rejected, "one\ntwo")).value());
  EXPECT_EQ(std::tuple(find().state, find().cause), std::tuple(job_state::failed, "one\ntwo"));
  ASSERT_TRUE(mails.retry("job").value());
  claim = mails.claim({}).value().value().handle;
  ASSERT_TRUE(mails.complete(claim, std::string{"result"}).value());
  EXPECT_FALSE(mails.cancel("job").value());
  EXPECT_EQ(std::tuple(find().state, find().value), std::tuple(job_state::done, "result"));
  EXPECT_EQ(mails.clear(job_state::done).value(), 1U);
  EXPECT_TRUE(mails.add("job", "again").value());
}

TEST_F(queue_of_jobs, applies_its_settings) {
  auto mails = open_queue();
  EXPECT_EQ(mails.settings().value().result_retention, 10min);
  EXPECT_EQ(mails.set_result_retention(999ms).error().code, errc::invalid_argument);
  ASSERT_TRUE(mails.set_result_retention(1s) && mails.set_concurrency_limit(2));
  EXPECT_EQ(mails.settings().value().result_retention, 1s);
  EXPECT_EQ(mails.settings().value().concurrency_limit, 2U);
  ASSERT_TRUE(mails.add_batch(numbered_jobs(5)));
  const auto claimed = mails.claim_batch(5, {}).value();
  ASSERT_EQ(names_of(claimed), "0 1 ");
  EXPECT_FALSE(mails.claim({}).value());
  ASSERT_TRUE(mails.complete(claimed[0].handle, std::string{}).value());
  EXPECT_TRUE(wait_until([&] { return !mails.find("0").value(); }));
  ASSERT_TRUE(mails.set_concurrency_limit(0));
  EXPECT_EQ(names_of(mails.claim_batch(5, {}).value()), "2 3 4 ");
}

TEST_F(queue_of_jobs,
       commits_writes_with_the_result_and_reports_each_attempt_before_the_drain_ends) {
  auto mails = open_queue();
  ASSERT_TRUE(mails.add_batch({{"good"}, {"conflicting"}, {"too long"}}));
  std::vector<std::string> reports;
  std::atomic<int> started{0};
  work_options options;
  options.attempts_max = 1;
  options.on_attempt_ended = [&](const attempt_report& x) {
    reports.push_back(x.name
                      + (x.state == attempt_state::done ? " done"
                         : x.is_dead_letter             ? " dead"
                                                        : ""));
  };
  const auto handler = [&](const job& x) -> result<job_completion> {
    job_completion out{"result"};
    out.writes.when = {x.name == "conflicting" ? is_present("absent") : is_absent("absent")};
    for (int i = 0; i < (x.name == "too long" ? 130 : 119); ++i)
      out.writes.then.emplace_back(put_request{x.name + std::to_string(i), "x"});
    EXPECT_TRUE(enqueue(out.writes, "next", x.name, "", {0, {}, 1h}));
    ++started;
    return out;
  };
  auto workers = mails.work_with_writes(3, handler, options).value();
  ASSERT_TRUE(wait_until([&] { return started == 3; }));
  workers.drain();
  EXPECT_THAT(reports,
              ::testing::UnorderedElementsAre("good done", "conflicting dead", "too long dead"));
  EXPECT_EQ(mails.find("good").value().value().value, "result");
  EXPECT_TRUE(cluster_->client().get("good118").value());
  EXPECT_FALSE(cluster_->client().get("conflicting0").value());
  EXPECT_EQ(queue(cluster_->client(), "next").list(job_state::waiting).value().jobs.size(), 1U);
}

} // namespace
} // namespace quorate
