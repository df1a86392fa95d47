// Tests the queue worker with the leader's dispatcher.
#include "runtime/client/queues/queue_worker.hpp"

#include "runtime/kv/validation.hpp"
#include "tests/queues/fake_leader.hpp"

#include <gtest/gtest.h>

namespace quorate::queues {
namespace {

class a_worker : public ::testing::Test {
protected:
  a_worker() {
    worker_options options;
    options.queue = "jobs";
    options.process = "w";
    options.concurrency = 3;
    options.policy.attempts_max = 1;
    worker.emplace(options);
    worker->set_lease(lease);
  }

  void run_for(std::uint64_t ms) {
    for (std::uint64_t passed = 0; passed < ms; passed += 10) {
      auto effects = worker->take_effects(leader.now_ms);
      for (auto& each : effects.jobs_to_start)
        started_attempts[each.job.claim.name] = each.id;
      lost_attempts.insert(effects.lost_attempts.begin(), effects.lost_attempts.end());
      for (const auto& each : effects.ended_attempts)
        reports += each.result.claim.name
                   + (!each.is_recorded                                  ? " lost,"
                      : each.result.outcome == kv::attempt_outcome::done ? " done,"
                                                                         : " failed,");
      problems.insert(problems.end(), effects.problems.begin(), effects.problems.end());
      for (auto& [id, request] : effects.requests)
        send(id, std::move(request));
      leader.run_for(10);
      for (auto& [number, reply] : std::exchange(leader.replies, {}))
        worker->on_store_reply(request_ids_by_poll_.at(number),
                               reply ? sharding::store_response{kv::store_reply{std::move(*reply)}}
                                     : reply.error(),
                               leader.now_ms);
    }
  }

  fake_leader leader;
  const lease_id lease = leader.new_worker("w", 0).lease;
  std::optional<queue_worker> worker;
  std::map<std::string, attempt_id> started_attempts;
  std::set<attempt_id> lost_attempts;
  std::vector<error> problems;
  std::string reports;
  int lost_write_replies = 0;
  bool refuses_writes = false;

private:
  void send(queue_worker::request_id id, sharding::request request) {
    const auto answer = [&](sharding::store_response with) {
      worker->on_store_reply(id, std::move(with), leader.now_ms);
    };
    if (auto* change = std::get_if<kv::change>(&request.content)) {
      EXPECT_TRUE(kv::check_change(*change));
      if (refuses_writes)
        return answer(make_error(errc::memory_full));
      auto written = leader.execute(std::move(*change));
      return lost_write_replies-- > 0 ? answer(make_error(errc::outcome_unknown))
                                      : answer(kv::store_reply{std::move(written)});
    }
    auto& read = std::get<kv::store_request>(request.content);
    EXPECT_TRUE(kv::check_request(read));
    request_ids_by_poll_[leader.send_poll(std::get<kv::poll_request>(read))] = id;
  }

  std::map<std::uint64_t, queue_worker::request_id> request_ids_by_poll_;
};

TEST_F(a_worker, completes_a_job_without_a_result_that_is_too_large) {
  for (const auto* name : {"large", "small", "failing", "next"})
    leader.enqueue_job(name);
  run_for(500);
  ASSERT_EQ(started_attempts.size(), 3U);
  worker->on_handler_returned(started_attempts.at("large"),
                              std::string(limits::job_bytes_max + 1, 'x'));
  worker->on_handler_returned(started_attempts.at("small"),
                              std::string(limits::job_bytes_max, 'x'));
  worker->on_handler_returned(started_attempts.at("failing"),
                              make_error(errc::invalid_argument, "no\nreally"));
  run_for(1'000);
  EXPECT_EQ(leader.value_of(leader.keys.done_key("large")), dropped_result);
  EXPECT_EQ(leader.value_of(leader.keys.failed_key("failing")), "no\n0 1 0 x");
  EXPECT_TRUE(leader.has_key(leader.keys.done_key("small")));
  EXPECT_EQ(started_attempts.count("next"), 1U);
}

TEST_F(a_worker, fails_a_job_at_its_timeout_and_keeps_the_slot_until_the_handler_returns) {
  leader.write(add_job(leader.keys, "slow", {0, 0, 0, "x"}, 1'000));
  run_for(900);
  EXPECT_TRUE(lost_attempts.empty());
  run_for(500);
  EXPECT_EQ(lost_attempts, std::set{started_attempts.at("slow")});
  EXPECT_NE(leader.value_of(leader.keys.failed_key("slow")).find("timed out"), std::string::npos);
  EXPECT_EQ(worker->free_slots(), 2U);
  worker->on_handler_returned(started_attempts.at("slow"), std::string{"late"});
  run_for(500);
  EXPECT_FALSE(leader.has_key(leader.keys.done_key("slow")));
}

TEST_F(a_worker, learns_of_a_cancellation_also_while_it_drains) {
  leader.enqueue_job("job");
  run_for(500);
  worker->drain();
  leader.enqueue_job("later");
  run_for(500);
  leader.write(
    {{}, {erase(leader.keys.claim_key("job")), erase(leader.keys.waiting_key("job"))}, {}});
  run_for(500);
  EXPECT_EQ(lost_attempts, std::set{started_attempts.at("job")});
  EXPECT_FALSE(worker->is_drained());
  worker->on_handler_returned(started_attempts.at("job"), std::string{});
  run_for(1'000);
  EXPECT_TRUE(worker->is_drained());
  EXPECT_EQ(started_attempts.count("later"), 0U);
  EXPECT_FALSE(leader.has_key(leader.keys.claim_key("later")));
}

TEST_F(a_worker, releases_a_claim_whose_job_was_deleted) {
  leader.write({{}, {put(leader.keys.claim_key("orphan"), std::string{"w"}, lease)}, {}});
  run_for(2'000);
  EXPECT_FALSE(leader.has_key(leader.keys.claim_key("orphan")));
}

TEST_F(a_worker, runs_schedules_and_reports_a_missing_time_zone_once) {
  for (const auto& [name, rule] :
       {std::pair{"tick", "every 1h"}, {"berlin", "cron * * * * * Europe/Berlin"}})
    leader.write({{},
                  {put(leader.keys.schedule_key(name),
                       to_text(schedule_record{leader.wall_ms, rule, false, false, 0, "x"}))},
                  {}});
  const auto name = scheduled_job_name("tick", leader.wall_ms);
  run_for(3'000);
  EXPECT_EQ(started_attempts.count(name), 1U);
  ASSERT_EQ(problems.size(), 1U);
  EXPECT_NE(problems[0].message.find("Europe/Berlin"), std::string::npos);
}

TEST_F(a_worker, reports_an_outcome_only_when_the_cluster_has_recorded_it) {
  for (const auto* name : {"a", "b", "c"})
    leader.enqueue_job(name);
  run_for(500);
  worker->on_handler_returned(started_attempts.at("a"), std::string{});
  worker->on_handler_returned(started_attempts.at("b"), make_error(errc::invalid_argument));
  EXPECT_EQ(reports, "");
  run_for(1'000);
  EXPECT_EQ(reports, "a done,b failed,");
  worker->on_handler_returned(started_attempts.at("c"), std::string{});
  worker->set_lease({});
  run_for(10);
  EXPECT_EQ(reports, "a done,b failed,c lost,");
  EXPECT_EQ(problems.size(), 1U);
}

/// The worker has started the job "job".
class a_worker_with_writes : public a_worker {
protected:
  void SetUp() override {
    leader.enqueue_job("job");
    run_for(500);
  }

  void finish(kv::txn_block writes) {
    worker->on_handler_returned(started_attempts.at("job"), std::string{"result"},
                                {{std::move(writes)}});
    run_for(1'000);
  }
};

TEST_F(a_worker_with_writes, applies_them_once_although_replies_are_lost) {
  lost_write_replies = 2;
  finish({{}, {put("key", {})}, {}});
  EXPECT_EQ(reports, "job done,");
  EXPECT_EQ(leader.store.find_content("key")->version, 1U);
  EXPECT_EQ(worker->free_slots(), 3U);
}

TEST_F(a_worker_with_writes, fails_the_attempt_if_their_condition_is_false) {
  finish({{txns::key_exists("key")}, {put("key", {})}, {}});
  EXPECT_EQ(reports, "job failed,");
  EXPECT_FALSE(leader.has_key("key"));
}

TEST_F(a_worker_with_writes, fails_the_attempt_if_the_store_refuses_them) {
  finish({{}, {put("key", {}, lease_id{999})}, {}});
  EXPECT_EQ(reports, "job failed,");
  EXPECT_NE(leader.value_of(leader.keys.failed_key("job")).find("refused"), std::string::npos);
}

TEST_F(a_worker_with_writes, uses_no_attempt_while_the_store_is_full) {
  refuses_writes = true;
  finish({{}, {put("key", {})}, {}});
  refuses_writes = false;
  run_for(1'000);
  ASSERT_FALSE(leader.has_key(leader.keys.failed_key("job")));
  finish({{}, {put("key", {})}, {}});
  EXPECT_TRUE(leader.has_key("key"));
}

TEST_F(a_worker_with_writes, writes_nothing_after_a_cancellation) {
  leader.write(
    {{}, {erase(leader.keys.claim_key("job")), erase(leader.keys.waiting_key("job"))}, {}});
  finish({{}, {put("key", {})}, {}});
  EXPECT_EQ(reports, "job lost,");
  EXPECT_FALSE(leader.has_key("key"));
}

/// Returns a worker whose handlers have all returned `writes`, and the job's name as their result.
queue_worker worker_with_finished_jobs(int job_count, const kv::txn& writes) {
  worker_options options;
  options.queue = "jobs";
  options.concurrency = 1'000;
  queue_worker worker{options};
  worker.set_lease(lease_id{1});
  kv::poll_reply assigned;
  assigned.last_received_token = revision{5};
  for (int job = 0; job < job_count; ++job)
    assigned.jobs.emplace_back().claim = {std::to_string(job), revision{5}};
  worker.on_store_reply(worker.take_effects(0).requests.at(0).first, kv::store_reply{assigned}, 0);
  for (const auto& each : worker.take_effects(0).jobs_to_start)
    worker.on_handler_returned(each.id, each.job.claim.name, writes);
  return worker;
}

class a_worker_whose_commits_timed_out : public ::testing::Test {
protected:
  void SetUp() override {
    const auto sent = next_commits();
    ASSERT_EQ(sent.size(), 64U);
    time_out(sent);
  }

  /// Returns the commits that the worker sends after the longest backoff.
  std::vector<queue_worker::request_id> next_commits() {
    now_ms += 1'000;
    std::vector<queue_worker::request_id> out;
    for (const auto& [id, request] : worker.take_effects(now_ms).requests)
      if (std::holds_alternative<kv::change>(request.content))
        out.push_back(id);
    return out;
  }

  void time_out(const std::vector<queue_worker::request_id>& commits) {
    for (const auto id : commits)
      worker.on_store_reply(id, make_error(errc::outcome_unknown), now_ms);
  }

  queue_worker worker = worker_with_finished_jobs(64, {{{{}, {put("key", {})}, {}}}});
  std::uint64_t now_ms = 0;
};

TEST_F(a_worker_whose_commits_timed_out, sends_one_at_a_time_until_the_store_replies) {
  const auto first = next_commits();
  ASSERT_EQ(first.size(), 1U);
  EXPECT_TRUE(next_commits().empty());
  time_out(first);
  EXPECT_EQ(worker.due_ms(), now_ms + 40) << "the backoff has doubled once";
  const auto second = next_commits();
  ASSERT_EQ(second.size(), 1U);
  EXPECT_TRUE(second != first) << "a failing commit doesn't block the other commits";
  worker.on_store_reply(second.front(), kv::store_reply{kv::change_result{}}, now_ms);
  EXPECT_EQ(next_commits().size(), 63U);
}

TEST_F(a_worker_whose_commits_timed_out, drains_within_one_timeout_after_its_lease_has_ended) {
  worker.set_lease({});
  worker.drain();
  time_out(next_commits());
  EXPECT_TRUE(worker.is_drained());
}

/// With one poll per result, the last results of a large batch would time out, and be retried
/// forever.
TEST(a_refused_result, is_isolated_in_few_polls_that_claim_no_jobs) {
  auto worker = worker_with_finished_jobs(64, {});
  int polls = 0;
  for (std::size_t recorded = 0; recorded < 64 && polls < 100; ++polls) {
    const auto sent = worker.take_effects(10).requests.at(0);
    const auto& poll = std::get<kv::poll_request>(std::get<kv::store_request>(sent.second.content));
    EXPECT_EQ(poll.free_slots == 0, polls != 0);
    kv::poll_reply reply;
    reply.results.resize(poll.results.size(), kv::job_result_status::recorded);
    const bool is_refused = std::any_of(
      poll.results.begin(), poll.results.end(),
      [](const auto& x) { return x.output_or_error.view() == "40"; });
    recorded += is_refused ? 0 : poll.results.size();
    worker.on_store_reply(sent.first,
                          is_refused ? make_error(errc::value_too_large)
                                     : sharding::store_response{kv::store_reply{reply}},
                          10);
  }
  EXPECT_LE(polls, 14);
}

} // namespace
} // namespace quorate::queues
