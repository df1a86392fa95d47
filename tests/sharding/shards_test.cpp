// Tests shard ownership when processes join, leave, crash, pause or are partitioned.
#include "tests/base/seeds.hpp"
#include "tests/sharding/world.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>

namespace quorate::sharding {
namespace {

class simulated_processes : public ::testing::Test {
protected:
  void start_processes(int count) {
    for (int i = 1; i <= count; ++i)
      world_.start("p" + std::to_string(i));
    ASSERT_TRUE(world_.run_until([this] { return world_.are_shards_balanced(); }, 10'000));
    world_.run_for(100);
  }

  world world_{1, {}};
};

TEST_F(simulated_processes, share_the_shards_equally) {
  start_processes(3);
}

TEST_F(simulated_processes, only_renew_their_leases_when_idle) {
  start_processes(3);
  const auto before = world_.shard_start_count();
  const auto requests = world_.process_named("p1").request_count();
  world_.run_for(60'000);
  EXPECT_EQ(world_.shard_start_count(), before);
  EXPECT_LE(world_.process_named("p1").request_count() - requests, 61U + 20U)
    << "only the renewals of the lease, and one check of the presence entry per TTL";
}

TEST_F(simulated_processes, take_over_released_shards_within_milliseconds) {
  start_processes(3);
  world_.process_named("p2").drain();
  const auto took = world_.run_until(
    [this] {
      return world_.process_named("p1").running_shards().size()
               + world_.process_named("p3").running_shards().size()
             == 16;
    },
    5'000);
  ASSERT_TRUE(took);
  EXPECT_LE(*took, 30U);
  EXPECT_TRUE(world_.run_until([this] { return world_.process_named("p2").is_drained(); }, 100));
}

/// Drains each of the three processes in a separate run, so that one run drains the coordinator.
TEST(three_processes, hand_off_quickly_even_from_the_coordinator) {
  for (const auto* name : {"p1", "p2", "p3"}) {
    world sim{1, {}};
    for (const auto* each : {"p1", "p2", "p3"})
      sim.start(each);
    ASSERT_TRUE(sim.run_until([&sim] { return sim.are_shards_balanced(); }, 10'000));
    sim.run_for(1'000);
    auto& ends = sim.process_named(name);
    ends.drain();
    const auto took = sim.run_until([&sim] { return sim.are_shards_balanced(); }, 5'000);
    ASSERT_TRUE(took);
    EXPECT_LE(*took, 20U) << name;
    EXPECT_TRUE(sim.run_until([&ends] { return ends.is_drained(); }, 100));
  }
}

TEST_F(simulated_processes, take_over_a_dead_owners_shards_when_its_lease_expires) {
  start_processes(3);
  const auto had = world_.process_named("p2").running_shards().size();
  const auto before = world_.shard_start_count();
  world_.kill("p2");
  ASSERT_TRUE(world_.run_until([this] { return world_.are_shards_balanced(); }, 3'150));
  EXPECT_EQ(world_.shard_start_count() - before, had);
}

TEST_F(simulated_processes, survive_the_death_of_the_coordinator) {
  start_processes(3);
  world_.kill("p1");
  ASSERT_TRUE(world_.run_until([this] { return world_.are_shards_balanced(); }, 3'250));
}

TEST_F(simulated_processes, return_shards_to_a_quickly_restarted_process) {
  start_processes(3);
  const auto had = world_.process_named("p2").running_shards();
  const auto before = world_.shard_start_count();
  world_.kill("p2");
  world_.run_for(500);
  world_.start("p2");
  ASSERT_TRUE(world_.run_until([this] { return world_.are_shards_balanced(); }, 5'000));
  world_.run_for(3'000);
  EXPECT_EQ(world_.shard_start_count() - before, had.size());
  for (const auto& [number, x] : had)
    EXPECT_EQ(world_.process_named("p2").running_shards().count(number), 1U);
}

TEST_F(simulated_processes, rarely_assign_shards_to_a_crash_looping_process) {
  start_processes(3);
  world_.kill("p2");
  std::size_t got = 0;
  for (int life = 0; life < 20; ++life) {
    world_.start("p2");
    world_.run_for(1'000);
    got += world_.process_named("p2").running_shards().empty() ? 0 : 1;
    world_.kill("p2");
    world_.run_for(5'000);
  }
  EXPECT_LE(got, 5U);
}

TEST_F(simulated_processes, recover_from_a_pause_longer_than_the_lease) {
  start_processes(3);
  world_.process_named("p2").freeze(20'000);
  ASSERT_TRUE(world_.run_until(
    [this] {
      return world_.process_named("p1").running_shards().size()
               + world_.process_named("p3").running_shards().size()
             == 16;
    },
    3'150));
  world_.run_for(20'000);
  EXPECT_TRUE(world_.are_shards_balanced());
}

TEST_F(simulated_processes, refuse_a_process_with_a_different_shard_count) {
  start_processes(2);
  world other{2, {}};
  shard_options options;
  options.name = "jobs";
  options.shard_count = 8;
  shard_owner wrong{options, "p9"};
  wrong.set_lease(lease_id{5}, name_registration_state::registered, 0);
  const auto join_request = wrong.next_request(0);
  ASSERT_TRUE(join_request);
  world_.store().execute(kv::lease_grant{lease_id{5}, 9'000});
  wrong.on_reply(kv::store_reply{world_.store().execute(
                   kv::change{std::get<kv::change>(join_request->content)})},
                 0);
  EXPECT_EQ(to_string(wrong.layout_mismatch_error()),
            "invalid_argument: The processes of 'jobs' share 16 shards, but this process "
            "requests 8. All processes need the same count; to change it, stop all of them first.");
}

/// The cost of a join doesn't grow with the number of members.
TEST(a_thousand_processes, admit_another_process_at_constant_cost) {
  world_options options;
  options.shard_count = 4'096;
  options.ttl_ms = 60'000;
  world sim{1, options};
  for (int i = 0; i < 1'000; ++i)
    sim.start("p" + std::to_string(i));
  for (int i = 0; i < 50 && !sim.are_shards_balanced(); ++i)
    sim.run_for(100);
  ASSERT_TRUE(sim.are_shards_balanced());
  const auto requests_before = sim.request_count();
  const auto begun = sim.shard_start_count();
  const auto sent = sim.bytes_transferred();
  const auto& late = sim.start("late");
  const auto took = sim.run_until([&late] { return late.running_shards().size() == 4; }, 1'000);
  ASSERT_TRUE(took);
  EXPECT_LE(*took, 300U) << "a quarter of a second in which others may join, too";
  EXPECT_EQ(sim.shard_start_count() - begun, 4U);
  EXPECT_LE(sim.request_count() - requests_before, 20U);
  EXPECT_LE(sim.bytes_transferred() - sent, 20'000U);
  RecordProperty("bytes", std::to_string(sim.bytes_transferred() - sent));
}

/// Takes the entry's next request, and returns an error as its reply.
store_response refuse_next_request(process_entry& x, errc code) {
  EXPECT_TRUE(x.next_request(0));
  return make_error(code);
}

/// Planning again for every claim would be too expensive with thousands of processes.
TEST(a_plan, is_not_recomputed_when_a_shard_is_claimed) {
  using change = client_side::range_cache::change;
  const shard_keys keys{"jobs"};
  const auto record = [](const std::string& key, std::string_view value, revision at) {
    kv::record out;
    out.key = key;
    out.value = shared_bytes{std::string{value}};
    out.create_revision = out.mod_revision = at;
    return change{key, out};
  };
  shard_coordinator coordinator{"jobs", 1, "p1", revision{1}};
  coordinator.on_change({record(keys.member_key("p1"), "1 - ", revision{1})}, revision{1}, 10);
  ASSERT_TRUE(coordinator.next_request(10));
  kv::change_result done;
  done.at_revision = revision{2};
  done.results.blocks.resize(1);
  done.results.blocks.front().succeeded = true;
  coordinator.on_reply(kv::store_reply{done}, 11);
  coordinator.on_change({record(keys.plan_version_key(), "1", revision{2}),
                         record(keys.assignment_key("p1", 0), "", revision{2})},
                        revision{2}, 12);
  EXPECT_FALSE(coordinator.next_request(12));
  coordinator.on_change({record(keys.ownership_key(0), "p1", revision{3})}, revision{3}, 13);
  EXPECT_GT(coordinator.due_ms(), 13U);
  coordinator.on_change({change{keys.ownership_key(0), std::nullopt}}, revision{4}, 14);
  EXPECT_LE(coordinator.due_ms(), 14U);
}

TEST(a_process, says_why_the_cluster_refuses_it) {
  process_entry late{{"p1"}, base::random{1}};
  late.on_reply(refuse_next_request(late, errc::deadline_exceeded), 0);
  EXPECT_TRUE(is_transient(late.last_error().code));
  process_entry refused{{"p1"}, base::random{1}};
  refused.on_reply(refuse_next_request(refused, errc::feature_level_too_low), 0);
  EXPECT_EQ(refused.last_error().code, errc::feature_level_too_low);
  EXPECT_FALSE(is_transient(refused.last_error().code));
  refused.leave();
  EXPECT_TRUE(refused.has_left()) << "there is no lease that it could end";
}

TEST(a_process_without_a_lease, has_no_timer_left_after_a_failed_request) {
  shard_owner holder{{}, "p1"};
  holder.set_lease(lease_id{5}, name_registration_state::registered, 0);
  ASSERT_TRUE(holder.next_request(0));
  holder.on_reply(make_error(errc::outcome_unknown), 0);
  holder.set_lease({}, name_registration_state::unknown, 10);
  const auto due = holder.due_ms();
  EXPECT_FALSE(holder.next_request(due));
  EXPECT_EQ(holder.due_ms(), never);
}

/// Injects random faults, then stops them and expects each shard to have one owner again.
TEST(shards, converge_to_one_owner_after_random_faults) {
  for (std::uint64_t seed = 1; seed <= base::scaled(500); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    base::random rng{seed};
    world_options options;
    options.shard_count = static_cast<std::uint32_t>(rng.between(1, 40));
    options.lost_reply_percent = rng.below(6);
    options.callback_behavior = {rng.below(50), rng.below(3), rng.below(3)};
    world sim{seed, options};
    const auto name = [&rng] { return "p" + std::to_string(rng.between(1, 6)); };
    for (int step = 0; step < 60; ++step) {
      const auto chosen = name();
      if (!sim.has_process(chosen))
        sim.start(chosen);
      else if (rng.chance(20))
        sim.kill(chosen);
      else if (rng.chance(20))
        sim.process_named(chosen).drain();
      else if (rng.chance(20))
        sim.process_named(chosen).freeze(rng.below(8'000));
      else if (rng.chance(20))
        sim.process_named(chosen).partition(rng.below(8'000));
      sim.run_for(rng.below(1'500));
    }
    for (const auto& each : sim.process_names())
      if (rng.chance(30))
        sim.kill(each);
    sim.start("last");
    sim.stop_faults();
    EXPECT_TRUE(sim.run_until([&sim] { return sim.are_shards_balanced(); }, 1'000'000))
      << sim.dump_store();
    sim.run_for(20'000); // Let the leases of paused processes expire.
    const auto before = sim.shard_start_count();
    sim.run_for(100'000);
    EXPECT_TRUE(sim.are_shards_balanced()) << sim.dump_store();
    EXPECT_EQ(sim.shard_start_count(), before) << "nothing moves in peace" << sim.dump_store();
    if (::testing::Test::HasFailure())
      return;
  }
}

} // namespace
} // namespace quorate::sharding
