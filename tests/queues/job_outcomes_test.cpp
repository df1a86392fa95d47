// Tests what the leader records and reports when attempts end: by results that race, by timeouts
// and by crashes. Also tests the retention of results.
#include "tests/queues/fake_leader.hpp"

#include <gtest/gtest.h>

#include <list>

namespace quorate::queues {
namespace {

using outcome = kv::attempt_outcome;
using result_status = kv::job_result_status;

/// A worker has claimed the job "job", whose timeout is 2 s.
class a_claimed_job : public ::testing::Test {
protected:
  a_claimed_job() {
    leader.write(add_job(leader.keys, "job", {0, 0, 0, "x"}, 2'000));
    worker.policy.attempts_max = 2;
    job = leader.poll_and_wait(worker).jobs.at(0);
  }

  std::uint64_t send(outcome kind, const std::string& text) {
    auto request = single_request(worker, job, kind, text);
    return leader.send_poll(request);
  }
  std::size_t count_proposals_while_the_log_stalls() {
    const auto entries_before = leader.proposed_entry_count;
    for (int second = 0; second < 10; ++second) {
      leader.now_ms += 1'000;
      leader.wall_ms += 1'000;
      leader.step_without_applying();
    }
    return leader.proposed_entry_count - entries_before;
  }
  result_status status_of(std::uint64_t request) {
    leader.run_for(0);
    return leader.replies.at(request).value().results.at(0);
  }
  bool is_claimed() const {
    return leader.has_key(leader.keys.claim_key("job"));
  }

  fake_leader leader;
  kv::poll_request worker = leader.new_worker("w", 1);
  kv::assigned_job job;
};

class racing_results : public a_claimed_job,
                       public ::testing::WithParamInterface<std::tuple<outcome, outcome>> {};

TEST_P(racing_results, are_confirmed_only_for_the_winner) {
  const auto first = send(std::get<0>(GetParam()), "first");
  const auto second = send(std::get<1>(GetParam()), "second");
  EXPECT_EQ(status_of(first), result_status::recorded);
  EXPECT_EQ(status_of(second), result_status::stale_claim);
}

TEST_P(racing_results, get_the_same_statuses_when_repeated_at_the_next_leader) {
  send(std::get<0>(GetParam()), "first");
  leader.run_for(0);
  leader.simulate_leader_change();
  EXPECT_EQ(status_of(send(std::get<1>(GetParam()), "second")), result_status::stale_claim);
  EXPECT_EQ(status_of(send(std::get<0>(GetParam()), "first")), result_status::recorded);
}

const auto all_outcomes = ::testing::Values(outcome::done, outcome::failed, outcome::rejected);
INSTANTIATE_TEST_SUITE_P(of_all_kinds, racing_results,
                         ::testing::Combine(all_outcomes, all_outcomes));

TEST_F(a_claimed_job, is_not_reported_as_done_if_a_cancellation_overtakes_the_result) {
  const auto request = send(outcome::done, "");
  leader.step();
  leader.write(
    {{}, {erase(leader.keys.claim_key("job")), erase(leader.keys.waiting_key("job"))}, {}});
  EXPECT_EQ(status_of(request), result_status::stale_claim);
}

TEST_F(a_claimed_job, times_out_at_the_leader_under_the_policy_of_its_worker) {
  leader.run_for(2'500);
  EXPECT_TRUE(is_claimed());
  leader.run_for(500);
  EXPECT_FALSE(is_claimed());
  EXPECT_EQ(status_of(send(outcome::done, "late")), result_status::stale_claim);
  leader.run_for(1'000);
  worker = leader.new_worker("next", 1);
  worker.policy.attempts_max = 2;
  EXPECT_EQ(leader.poll_and_wait(worker).jobs.at(0).failed_attempts, 1U);
  leader.run_for(3'000);
  EXPECT_EQ(parse_failed_job_record(leader.value_of(leader.keys.failed_key("job"))).error_summary,
            "The job timed out after 2000 ms.");
}

TEST_F(a_claimed_job, is_retried_soon_by_leaders_that_lack_the_policy_of_its_worker) {
  for (std::uint32_t attempt = 1; attempt <= 8; ++attempt) {
    leader.simulate_leader_change();
    leader.run_for(0);
    leader.run_for(3'000);
    leader.run_for(1'500);
    worker = leader.new_worker("w" + std::to_string(attempt), 1);
    const auto assigned = leader.poll_and_wait(worker).jobs;
    ASSERT_EQ(assigned.size(), 1U) << attempt;
    EXPECT_EQ(assigned[0].failed_attempts, attempt);
  }
}

TEST_F(a_claimed_job, times_out_at_a_leader_that_has_never_seen_its_worker) {
  leader.simulate_leader_change();
  leader.run_for(0);
  leader.run_for(3'000);
  EXPECT_FALSE(is_claimed());
  EXPECT_EQ(parse_job_details(leader.value_of(leader.keys.details_key("job"))).crashes, 0U);
}

TEST_F(a_claimed_job, has_its_timeout_proposed_once_although_the_log_is_slow) {
  EXPECT_EQ(count_proposals_while_the_log_stalls(), 1U);
  leader.run_for(0);
  EXPECT_FALSE(is_claimed());
}

// -- retention ------------------------------------------------------------------------------------

TEST_F(a_claimed_job, keeps_its_result_for_the_retention_of_its_queue) {
  leader.write({{}, {put(leader.keys.result_retention_key(), std::string{"5000"})}, {}});
  status_of(send(outcome::done, ""));
  const auto lease = leader.store.find_content(leader.keys.done_key("job"))->lease;
  EXPECT_EQ(leader.store.leases().find(lease)->ttl_ms, 5'500U);
}

TEST_F(a_claimed_job, gets_a_retention_from_the_next_leader_after_committing_with_writes) {
  leader.execute(complete_job_with_writes(leader.keys, job.claim, std::string{"result"},
                                          {{{{}, {put("key", {})}, {}}}}));
  leader.simulate_leader_change();
  leader.run_for(0);
  EXPECT_TRUE(leader.store.find_content(leader.keys.done_key("job"))->lease);
  EXPECT_EQ(leader.value_of(leader.keys.done_key("job")), "result");
  EXPECT_FALSE(leader.has_key(leader.keys.details_key("job")));
}

TEST_F(a_claimed_job, has_its_retention_proposed_once_although_the_log_is_slow) {
  leader.execute(complete_job_with_writes(leader.keys, job.claim, {}, {{kv::txn_block{}}}));
  EXPECT_EQ(count_proposals_while_the_log_stalls(), 1U);
  leader.run_for(0);
  EXPECT_TRUE(leader.store.find_content(leader.keys.done_key("job"))->lease);
}

TEST(job_results, are_dropped_under_memory_pressure_while_their_names_stay) {
  fake_leader leader;
  const auto lease = leader.new_worker("w", 0).lease;
  const std::string large(10'000, 'r');
  const std::vector<queue_keys> queues{queue_keys{"a"}, queue_keys{"a b"}, queue_keys{"z"}};
  for (const auto& keys : queues) {
    leader.write({{},
                  {put(keys.done_key("large"), large, lease),
                   put(keys.done_key("small"), std::string{"ok"}, lease),
                   put(keys.failed_key("failed"), "cause\n0 1 0 " + large)},
                  {}});
    leader.write(add_job(keys, "waiting", {0, 0, 0, large}, 0));
  }
  const auto bytes_before = leader.store.key_value_bytes();
  const auto freed_per_result = large.size() - dropped_result.size();
  leader.excess_memory_bytes = 1;
  leader.run_for(100);
  EXPECT_EQ(leader.store.key_value_bytes(), bytes_before - freed_per_result);
  leader.excess_memory_bytes = 1'000'000;
  leader.run_for(100);
  EXPECT_EQ(leader.store.key_value_bytes(), bytes_before - 3 * freed_per_result);
  for (const auto& keys : queues) {
    EXPECT_EQ(leader.value_of(keys.done_key("large")), dropped_result);
    EXPECT_EQ(leader.store.find_content(keys.done_key("large"))->lease, lease);
  }
}

// -- poison jobs ----------------------------------------------------------------------------------

/// Workers whose jobs take a given number of seconds. A job whose name starts with "poison" then
/// crashes its worker, which restarts.
class crashing_fleet {
public:
  crashing_fleet(std::size_t workers, std::uint32_t slots, std::uint32_t crashes_max)
    : slots_(slots),
      crashes_max_(crashes_max),
      workers_(workers) {
    for (auto& each : workers_)
      restart(each);
  }

  void add(const std::string& name, std::uint64_t seconds) {
    leader.enqueue_job(name, {0, 0, 0, std::to_string(seconds)});
  }
  void run_one_second() {
    leader.run_for(1'000);
    for (auto& each : workers_)
      run(each);
  }
  bool is_done(const std::string& name) const {
    return leader.has_key(leader.keys.done_key(name));
  }
  bool is_dead_letter(const std::string& name) const {
    return leader.has_key(leader.keys.failed_key(name));
  }

  fake_leader leader;

private:
  struct process {
    kv::poll_request poll;
    std::multimap<std::uint64_t, kv::assigned_job> jobs_by_end_ms;
  };

  void restart(process& worker) {
    worker = {leader.new_worker("w", slots_), {}};
    worker.poll.policy.crashes_max = crashes_max_;
    worker.poll.wait_ms = 0;
  }
  void run(process& worker) {
    auto& running = worker.jobs_by_end_ms;
    for (; !running.empty() && running.begin()->first <= leader.now_ms;
         running.erase(running.begin())) {
      if (running.begin()->second.claim.name.rfind("poison", 0) == 0) {
        leader.execute(kv::lease_revocation{worker.poll.lease});
        return restart(worker);
      }
      add_job_result(worker.poll, running.begin()->second, outcome::done);
    }
    worker.poll.free_slots = slots_ - static_cast<std::uint32_t>(running.size());
    for (const auto& job : leader.poll_and_wait(worker.poll).jobs)
      running.emplace(leader.now_ms + 1'000 * std::stoul(std::string{job.value.view()}), job);
  }

  std::uint32_t slots_;
  std::uint32_t crashes_max_;
  std::list<process> workers_;
};

TEST(poison_jobs, are_dead_lettered_without_their_neighbours) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    base::random rng{seed};
    crashing_fleet fleet{rng.between(1, 3), static_cast<std::uint32_t>(rng.between(2, 20)),
                         static_cast<std::uint32_t>(rng.between(2, 6))};
    std::vector<std::string> names;
    const auto is_finished = [&](const auto& x) {
      return fleet.is_done(x) || fleet.is_dead_letter(x);
    };
    for (int second = 0; second < 30 || !std::all_of(names.begin(), names.end(), is_finished);
         ++second) {
      ASSERT_LT(second, 3'000) << "seed " << seed;
      if (second < 30)
        fleet.add(
          names.emplace_back((rng.chance(20) ? "poison" : "healthy") + std::to_string(second)),
          rng.between(1, 30));
      if (rng.chance(3)) {
        fleet.leader.run_for(0);
        fleet.leader.simulate_leader_change();
      }
      fleet.run_one_second();
    }
    for (const auto& name : names)
      ASSERT_EQ(fleet.is_dead_letter(name), name[0] == 'p') << name << ", seed " << seed;
  }
}

TEST(poison_jobs, wait_only_a_minute_for_an_empty_worker) {
  crashing_fleet fleet{1, 4, 2};
  fleet.add("poison", 1);
  fleet.run_one_second();
  fleet.leader.enqueue_job("long", {1, 0, 0, "3600"});
  for (int second = 0; second < 10; ++second)
    fleet.run_one_second();
  fleet.add("short", 1);
  for (int second = 0; second < 45; ++second)
    fleet.run_one_second();
  const auto crashes = [&] {
    return parse_job_details(fleet.leader.value_of(fleet.leader.keys.details_key("poison")))
      .crashes;
  };
  EXPECT_EQ(crashes(), 1U);
  EXPECT_FALSE(fleet.is_done("short"));
  for (int second = 0; second < 15; ++second)
    fleet.run_one_second();
  EXPECT_EQ(crashes(), 2U);
}

} // namespace
} // namespace quorate::queues
