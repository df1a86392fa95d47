#include "tests/queues/fake_leader.hpp"

#include <gtest/gtest.h>

namespace quorate::queues {
namespace {

using kv::attempt_outcome;
using kv::job_result_status;

TEST(the_dispatcher, assigns_the_highest_priority_first_and_then_the_oldest) {
  fake_leader leader;
  leader.enqueue_job("old");
  leader.enqueue_job("new");
  leader.enqueue_job("urgent", {5, 0, 0, "x"});
  leader.enqueue_job("delayed", {9, 0, leader.wall_ms + 60'000, "x"});
  std::string order;
  for (int i = 0; i < 4; ++i) {
    auto worker = leader.new_worker("w", 1);
    order += assigned_job_names(leader.poll_and_wait(worker)) + ',';
  }
  EXPECT_EQ(order, "urgent,old,new,,");
  leader.run_for(60'000);
  auto worker = leader.new_worker("w", 1);
  EXPECT_EQ(assigned_job_names(leader.poll_and_wait(worker)), "delayed");
}

TEST(the_dispatcher, starts_the_jobs_of_one_transaction_in_their_order_after_an_election) {
  fake_leader leader;
  txn_builder batch;
  std::string expected;
  for (std::uint8_t i = 0; i < 120; ++i) {
    const auto name = "step/" + std::to_string(i);
    batch.add(add_job(leader.keys, name, {-1, 0, 0, "0 x", i}, 0));
    expected += (i == 0 ? "" : " ") + name;
  }
  leader.execute(std::move(batch).build());
  leader.simulate_leader_change();
  auto worker = leader.new_worker("w", 60);
  auto other = leader.new_worker("w", 60);
  const auto first = leader.poll_and_wait(worker);
  EXPECT_EQ(assigned_job_names(first) + ' ' + assigned_job_names(leader.poll_and_wait(other)),
            expected);
  EXPECT_EQ(first.jobs.back().value.view(), "0 x");
}

TEST(the_dispatcher, keeps_a_concurrency_limit_across_workers_and_elections) {
  fake_leader leader;
  leader.write({{}, {put(leader.keys.concurrency_limit_key(), std::string{"3"})}, {}});
  auto first = leader.new_worker("first", 2);
  auto second = leader.new_worker("second", 5);
  leader.send_poll(first);
  leader.send_poll(second);
  for (int i = 0; i < 10; ++i) {
    leader.enqueue_job("job" + std::to_string(i));
    leader.step();
  }
  EXPECT_EQ(leader.summary().running_jobs, 3U);
  leader.simulate_leader_change();
  const auto running = leader.poll_and_wait(second).jobs;
  EXPECT_EQ(leader.summary().running_jobs, 3U);
  add_job_result(second, running.at(0), attempt_outcome::done);
  EXPECT_EQ(leader.poll_and_wait(second).jobs.size() + leader.poll_and_wait(second).jobs.size(),
            1U);
  leader.write({{}, {erase(leader.keys.concurrency_limit_key())}, {}});
  EXPECT_EQ(leader.poll_and_wait(second).jobs.size(), 5U);
}

TEST(the_dispatcher, fires_schedules_for_a_poll_that_does_not_wait_and_for_a_busy_worker) {
  fake_leader leader;
  const auto start_ms = leader.wall_ms;
  leader.write({{},
                {put(leader.keys.schedule_key("s"),
                     to_text(schedule_record{start_ms, "every 1m", false, false, 0, "x"}))},
                {}});
  auto worker = leader.new_worker("w", 1);
  worker.wait_ms = 0;
  EXPECT_EQ(assigned_job_names(leader.poll_and_wait(worker)), scheduled_job_name("s", start_ms));
  leader.run_for(60'000);
  EXPECT_EQ(leader.summary().ready_jobs, 1U);
}

TEST(the_dispatcher, spreads_the_overdue_schedules_of_many_queues_over_steps) {
  constexpr std::size_t queue_count = 400;
  fake_leader leader;
  auto worker = leader.new_worker("w", 0);
  for (std::size_t i = 0; i < queue_count; ++i) {
    worker.queue = "q" + std::to_string(i);
    leader.write({{},
                  {put(queue_keys{worker.queue}.schedule_key("s"),
                       to_text(schedule_record{60'000, "cron * * * 6 *", false, false, 0, "x"}))},
                  {}});
    leader.send_poll(worker);
  }
  leader.step();
  EXPECT_GT(leader.proposed_entry_count, 0U);
  EXPECT_LT(leader.proposed_entry_count, queue_count / 4);
  leader.run_for(0);
  for (std::size_t i = 0; i < queue_count; ++i) // The job is that of 2026-06-30 23:59.
    ASSERT_TRUE(leader.has_key(queue_keys{"q" + std::to_string(i)}.waiting_key("s@1782863940000")))
      << i;
}

TEST(the_dispatcher, reaches_every_queue_in_a_tick_that_takes_several_steps) {
  fake_leader leader;
  for (int i = 0; i < 5'000; ++i)
    leader.write(add_job(queue_keys{"a" + std::to_string(i)}, "job", {0, 0, 0, "x"}, 0));
  auto worker = leader.new_worker("w", 1);
  const auto poll = leader.send_poll(worker);
  leader.run_for(1);
  leader.now_ms += worker.wait_ms;
  leader.step();
  EXPECT_EQ(leader.replies.count(poll), 0U) << "one step doesn't visit all queues";
  leader.run_for(0);
  EXPECT_EQ(leader.replies.count(poll), 1U);
}

TEST(the_dispatcher, records_results_and_claims_the_next_jobs_in_one_entry) {
  fake_leader leader;
  for (int i = 0; i < 400; ++i)
    leader.enqueue_job("job" + std::to_string(i));
  auto worker = leader.new_worker("w", 200);
  for (const auto& job : leader.poll_and_wait(worker).jobs)
    add_job_result(worker, job, attempt_outcome::done, "ok");
  const auto reply = leader.poll_and_wait(worker);
  EXPECT_EQ(reply.jobs.size(), 200U);
  EXPECT_EQ(reply.results, std::vector(200, job_result_status::recorded));
  EXPECT_EQ(leader.proposed_entry_count, 2U);
  const auto* done = leader.store.find_content(leader.keys.done_key("job0"));
  ASSERT_NE(done, nullptr);
  EXPECT_GE(leader.store.leases().find(done->lease)->ttl_ms, 600'000U);
}

TEST(the_dispatcher, delivers_claims_again_after_a_lost_reply_and_an_election) {
  fake_leader leader;
  leader.enqueue_job("first");
  leader.enqueue_job("second");
  auto worker = leader.new_worker("w", 1);
  auto unaware = worker;
  const auto lost = leader.poll_and_wait(worker);
  leader.simulate_leader_change();
  const auto again = leader.poll_and_wait(unaware);
  ASSERT_EQ(assigned_job_names(again), "first");
  EXPECT_EQ(again.jobs[0].claim.claim_token, lost.jobs.at(0).claim.claim_token);
  EXPECT_FALSE(leader.has_key(leader.keys.claim_key("second")));
}

TEST(the_dispatcher, ignores_a_poll_that_a_newer_poll_has_overtaken) {
  fake_leader leader;
  auto worker = leader.new_worker("w", 1);
  auto delayed = worker;
  ++worker.sequence;
  worker.is_draining = true;
  leader.poll_and_wait(worker);
  leader.enqueue_job("job");
  EXPECT_EQ(assigned_job_names(leader.poll_and_wait(delayed)), "");
  EXPECT_FALSE(leader.has_key(leader.keys.claim_key("job")));
}

TEST(the_dispatcher, builds_its_index_in_steps_while_the_store_changes) {
  fake_leader leader;
  for (int i = 0; i < 100; ++i)
    leader.enqueue_job("job" + std::to_string(i));
  leader.options.indexed_keys_per_step = 10;
  leader.simulate_leader_change();
  int steps = 0;
  for (; !leader.list_queues(); ++steps) {
    leader.enqueue_job("new" + std::to_string(steps));
    leader.write({{}, {erase(leader.keys.waiting_key("job" + std::to_string(steps)))}, {}});
    leader.step();
  }
  EXPECT_GE(steps, 10);
  EXPECT_EQ(leader.summary().ready_jobs, 100U);
}

TEST(the_dispatcher, rebuilds_its_index_if_the_store_drops_unseen_events) {
  fake_leader leader;
  leader.enqueue_job("gone");
  leader.store.execute(kv::txn{{{{}, {erase(leader.keys.waiting_key("gone"))}, {}}}});
  for (const auto* name : {"a", "b"})
    leader.store.execute(kv::txn{{add_job(leader.keys, name, {0, 0, 0, "x"}, 0)}});
  leader.store.execute(kv::compaction{leader.store.current_revision()});
  leader.store.free_compacted_events(100);
  auto worker = leader.new_worker("w", 5);
  EXPECT_EQ(assigned_job_names(leader.poll_and_wait(worker)), "a b");
}

TEST(the_dispatcher, gives_a_retry_to_another_worker_if_that_has_a_free_slot) {
  fake_leader leader;
  auto broken = leader.new_worker("broken", 1);
  auto good = leader.new_worker("good", 1);
  broken.policy.first_backoff_ms = 100;
  // Repeat, so that the result does not depend on the round-robin position.
  for (int i = 0; i < 4; ++i) {
    leader.enqueue_job("job" + std::to_string(i));
    add_job_result(broken, leader.poll_and_wait(broken).jobs.at(0), attempt_outcome::failed, "no");
    leader.poll_and_wait(broken);
    leader.send_poll(broken);
    const auto retried = leader.poll_and_wait(good);
    ASSERT_EQ(retried.jobs.size(), 1U);
    EXPECT_EQ(retried.jobs[0].failed_attempts, 1U);
    add_job_result(good, retried.jobs[0], attempt_outcome::done);
    leader.poll_and_wait(good);
  }
  leader.enqueue_job("alone");
  add_job_result(broken, leader.poll_and_wait(broken).jobs.at(0), attempt_outcome::failed, "no");
  leader.poll_and_wait(broken);
  EXPECT_EQ(assigned_job_names(leader.poll_and_wait(broken)), "alone");
}

TEST(the_dispatcher, tells_a_waiting_worker_of_a_cancellation) {
  fake_leader leader;
  leader.enqueue_job("kept");
  leader.enqueue_job("cancelled");
  auto worker = leader.new_worker("w", 2);
  leader.poll_and_wait(worker);
  worker.free_slots = 0;
  const auto poll = leader.send_poll(worker);
  leader.write(
    {{},
     {erase(leader.keys.claim_key("cancelled")), erase(leader.keys.waiting_key("cancelled"))},
     {}});
  leader.run_for(0);
  const auto& reply = leader.replies.at(poll).value();
  ASSERT_TRUE(reply.has_claim_list);
  ASSERT_EQ(reply.claims.size(), 1U);
  EXPECT_EQ(reply.claims[0].name, "kept");
}

TEST(the_dispatcher, dead_letters_a_job_after_its_crashes_without_counting_attempts) {
  fake_leader leader;
  leader.enqueue_job("poison");
  for (int crashes = 0; crashes <= 3; ++crashes) {
    auto worker = leader.new_worker("w", 1);
    worker.policy.crashes_max = 3;
    const auto reply = leader.poll_and_wait(worker);
    ASSERT_EQ(reply.jobs.size(), crashes < 3 ? 1U : 0U);
    leader.execute(kv::lease_revocation{worker.lease});
    leader.run_for(0);
    leader.simulate_leader_change();
    leader.run_for(10'000);
  }
  const auto failed = leader.value_of(leader.keys.failed_key("poison"));
  EXPECT_EQ(parse_failed_job_record(failed).job.failed_attempts, 0U);
  EXPECT_NE(failed.find("3 times"), std::string::npos) << failed;
}

TEST(the_dispatcher, removes_a_failed_job_after_its_retention_but_not_those_of_0_3_0) {
  fake_leader leader;
  leader.write({{}, {put(leader.keys.failed_key("old"), std::string{"why\n0 10 0 x"})}, {}});
  leader.enqueue_job("new");
  auto worker = leader.new_worker("w", 1);
  worker.policy.failed_retention_ms = 60'000;
  add_job_result(worker, leader.poll_and_wait(worker).jobs.at(0), attempt_outcome::rejected,
                 "one\ntwo");
  leader.poll_and_wait(worker);
  const auto details = leader.value_of(leader.keys.details_key("new"));
  EXPECT_EQ(parse_job_details(details).failure_cause, "one\ntwo");
  EXPECT_EQ(parse_job_details(details).last_failure_ms, leader.wall_ms);
  leader.simulate_leader_change();
  leader.run_for(59'000);
  EXPECT_EQ(leader.summary().failed_jobs, 2U);
  leader.run_for(1'000);
  EXPECT_EQ(leader.summary().failed_jobs, 1U);
  EXPECT_TRUE(leader.has_key(leader.keys.failed_key("old")));
  EXPECT_FALSE(leader.has_key(leader.keys.details_key("new")));
}

TEST(the_dispatcher, keeps_a_failed_job_that_has_the_default_expiry_of_0_7_0) {
  fake_leader leader;
  job_details details;
  details.last_failure_ms = leader.wall_ms;
  details.expires_ms = leader.wall_ms + 2'592'000'000;
  leader.write({{},
                {put(leader.keys.failed_key("old"), std::string{"why\n0 10 0 x"}),
                 put(leader.keys.details_key("old"), to_text(details))},
                {}});
  leader.wall_ms = details.expires_ms;
  leader.simulate_leader_change();
  leader.run_for(5'000);
  EXPECT_EQ(leader.summary().failed_jobs, 1U);
}

TEST(the_dispatcher, removes_the_details_that_an_older_client_leaves_behind) {
  fake_leader leader;
  leader.write(add_job(leader.keys, "job", {0, 0, 0, "x"}, 5'000));
  leader.write({{}, {erase(leader.keys.waiting_key("job"))}, {}});
  leader.enqueue_job("job"); // Another job of that name, without a timeout.
  auto worker = leader.new_worker("w", 1);
  EXPECT_EQ(leader.poll_and_wait(worker).jobs.at(0).timeout_ms, 0U);
  EXPECT_FALSE(leader.has_key(leader.keys.details_key("job")));
}

TEST(the_dispatcher, completes_jobs_in_a_full_store_and_says_when_it_drops_a_result) {
  fake_leader leader;
  leader.enqueue_job("large", {0, 0, 0, "x"});
  const std::string output(100, 'r');
  leader.enqueue_job("small", {0, 0, 0, output});
  leader.is_store_full = true;
  auto worker = leader.new_worker("w", 2);
  for (const auto& job : leader.poll_and_wait(worker).jobs)
    add_job_result(worker, job, attempt_outcome::done, output);
  EXPECT_EQ(leader.poll_and_wait(worker).results,
            (std::vector{job_result_status::output_dropped, job_result_status::recorded}));
  EXPECT_EQ(leader.value_of(leader.keys.done_key("large")), dropped_result);
  EXPECT_EQ(leader.value_of(leader.keys.done_key("small")), output);
}

TEST(the_dispatcher, stores_no_causes_once_the_reserve_is_used_up) {
  fake_leader leader;
  leader.enqueue_job("job");
  leader.is_store_full = true;
  auto worker = leader.new_worker("w", 1);
  add_job_result(worker, leader.poll_and_wait(worker).jobs.at(0), attempt_outcome::rejected,
                 "a long cause");
  leader.poll_and_wait(worker);
  EXPECT_EQ(leader.value_of(leader.keys.failed_key("job")), "The store was full.\n0 1 0 x");
  EXPECT_FALSE(leader.has_key(leader.keys.details_key("job")));
}

TEST(the_dispatcher, records_only_the_first_of_two_results_for_one_claim) {
  fake_leader leader;
  leader.enqueue_job("job");
  auto worker = leader.new_worker("w", 1);
  const auto job = leader.poll_and_wait(worker).jobs.at(0);
  add_job_result(worker, job, attempt_outcome::done);
  worker.results.push_back({job.claim, attempt_outcome::failed, {}});
  EXPECT_EQ(leader.poll_and_wait(worker).results,
            (std::vector{job_result_status::recorded, job_result_status::stale_claim}));
  EXPECT_FALSE(leader.has_key(leader.keys.waiting_key("job")));
}

TEST(the_dispatcher, splits_failures_of_the_largest_jobs_over_several_entries) {
  fake_leader leader;
  const std::string value(limits::job_bytes_max, 'v');
  auto worker = leader.new_worker("w", 20);
  std::vector<kv::assigned_job> jobs;
  for (int i = 0; i < 20; ++i)
    leader.enqueue_job("job" + std::to_string(i), {0, 0, 0, value});
  while (jobs.size() < 20)
    for (auto& job : leader.poll_and_wait(worker).jobs)
      jobs.push_back(std::move(job));
  for (const auto& job : jobs)
    add_job_result(worker, job, attempt_outcome::rejected, "no");
  const auto reply = leader.poll_and_wait(worker);
  EXPECT_EQ(std::count(reply.results.begin(), reply.results.end(), job_result_status::resend_later),
            16);
  EXPECT_FALSE(reply.has_claim_list);
  EXPECT_EQ(leader.summary().failed_jobs, 4U);
}

TEST(the_dispatcher, assigns_nothing_while_the_queue_is_paused) {
  fake_leader leader;
  leader.enqueue_job("job");
  leader.write({{}, {put(leader.keys.paused_key(), {})}, {}});
  leader.run_for(0);
  auto worker = leader.new_worker("w", 1);
  leader.run_for(5'000);
  EXPECT_EQ(assigned_job_names(leader.poll_and_wait(worker)), "");
  EXPECT_TRUE(leader.summary().is_paused);
  EXPECT_EQ(leader.summary().oldest_ready_ms, 5'000U);
  leader.write({{}, {erase(leader.keys.paused_key())}, {}});
  EXPECT_EQ(assigned_job_names(leader.poll_and_wait(worker)), "job");
}

} // namespace
} // namespace quorate::queues
