// A member that loads its data, or whose data has diverged, counts neither as healthy nor as a
// successor.
#include "quorate/internal/node_health.hpp"
#include "tests/driver/cluster_fixture.hpp"

#include <gmock/gmock.h>

#include <string>

namespace quorate::driver {
namespace {

class replica_conditions : public cluster_fixture {
protected:
  replica_conditions() {
    cluster_.defaults.consensus.has_paged_disk = true;
    cluster_.defaults.loaded_keys_per_step = 1;
    cluster_.defaults.snapshot_entries = 50;
    cluster_.defaults.snapshot_log_ratio = 0;
    cluster_.defaults.hash_report_interval_ms = 200;
    cluster_.policy.replace_after_ms = 0;
    cluster_.found(3);
    cluster_.put("key", "right");
    cluster_.world.run_for(sim::seconds(1));
  }

  replica_condition condition(std::size_t node) {
    return condition_of(cluster_.world.at(node).node->status());
  }
  bool becomes(std::size_t node, replica_condition wanted) {
    return cluster_.comes_true([&] { return condition(node) == wanted; }, sim::seconds(60));
  }
  void make_loading_slow() {
    for (int i = 0; i < 300; ++i)
      cluster_.put("key " + std::to_string(i), "v");
    cluster_.world.run_for(sim::seconds(2));
    cluster_.world.conditions().work_step_max = sim::ms(50);
  }
  void corrupt(std::size_t node) {
    cluster_.world.watch_no_more();
    cluster_.world.corrupt_store(node);
  }
  std::size_t count_healthy_members() {
    const auto ask = [&](const ops::health_request& request) {
      return std::get<ops::health_reply>(
               *cluster_
                  .ask<base::boxed<ops::question_reply>>(cluster_.leader(), ops::question{request})
                  .value())
        .health;
    };
    const auto probe = ask({});
    cluster_.world.run_for(sim::ms(500));
    std::size_t out = 0;
    for (const auto& member : ask({probe.leader_term, probe.entry}).nodes)
      out += member.written ? 1 : 0;
    return out;
  }
  ops::transfer_reply plan_transfer(node_id to) {
    const auto leader = cluster_.leader();
    return cluster_
      .ask<ops::transfer_reply>(leader, ops::transfer_request{cluster_.id(leader), to, true})
      .value();
  }
  void expect_excluded(std::size_t node, const std::string& reason) {
    EXPECT_EQ(count_healthy_members(), 2U);
    EXPECT_THAT(plan_transfer(cluster_.id(node)).refusal.message, testing::HasSubstr(reason));
    EXPECT_EQ(plan_transfer({}).leader, cluster_.id(3 - node - cluster_.leader()));
  }
};

TEST_F(replica_conditions, a_loading_member_is_excluded_until_it_has_loaded) {
  make_loading_slow();
  const auto member = cluster_.follower();
  cluster_.restart(member);
  expect_excluded(member, "loading");
  ASSERT_TRUE(becomes(member, replica_condition::ready));
  EXPECT_EQ(count_healthy_members(), 3U);
}

TEST_F(replica_conditions, a_stopping_leader_waits_for_a_loading_successor) {
  make_loading_slow();
  const auto leader = cluster_.leader();
  cluster_.restart((leader + 1) % 3);
  cluster_.restart((leader + 2) % 3);
  ASSERT_EQ(count_healthy_members(), 1U);
  ASSERT_EQ(cluster_.leader(), leader);
  cluster_.world.stop(leader);
  cluster_.world.run_for(sim::ms(100));
  ASSERT_TRUE(cluster_.world.at(leader).running());
  cluster_.world.conditions().work_step_max = 1;
  ASSERT_TRUE(
    cluster_.comes_true([&] { return !cluster_.world.at(leader).running(); }, sim::seconds(5)));
  cluster_.world.run_for(sim::ms(50));
  EXPECT_NE(cluster_.world.leader().value_or(leader), leader);
}

TEST_F(replica_conditions, a_diverged_follower_serves_neither_reads_nor_backups) {
  const auto member = cluster_.follower();
  corrupt(member);
  ASSERT_TRUE(becomes(member, replica_condition::diverged));
  expect_excluded(member, "diverged");
  const auto read = cluster_.ask<kv::reply>(
    member, kv::request{kv::read_request{"key", kv::consistency::local}});
  EXPECT_EQ(std::get<error>(read.value()).code, errc::not_leader);
  const auto backup = cluster_.ask<kv::store_reply>(
    member, kv::store_request{
              kv::image_request{kv::image_id{1}, cluster_.world.at(member).options.address}});
  EXPECT_EQ(std::get<kv::refusal>(backup.value()).reason.code, errc::state_diverged);
  cluster_.restart(member); // The disk has the right data.
  cluster_.world.run_for(sim::seconds(3));
  EXPECT_EQ(count_healthy_members(), 3U);
}

TEST_F(replica_conditions, a_diverged_leader_hands_over_and_is_never_elected_again) {
  const auto member = cluster_.leader();
  corrupt(member);
  ASSERT_TRUE(becomes(member, replica_condition::diverged));
  for (int round = 0; round < 8; ++round) {
    EXPECT_EQ(count_healthy_members(), 2U);
    cluster_.restart(cluster_.leader());
    ASSERT_FALSE(
      cluster_.comes_true([&] { return cluster_.world.leader() == member; }, sim::seconds(3)));
  }
}

TEST_F(replica_conditions, all_members_keep_serving_if_no_majority_agrees) {
  corrupt(0);
  corrupt(1);
  cluster_.world.run_for(sim::seconds(10));
  for (std::size_t node = 0; node < 3; ++node)
    EXPECT_EQ(condition(node), replica_condition::ready);
  EXPECT_EQ(cluster_.world.at(cluster_.leader()).node->divergence().code, errc::state_diverged);
}

} // namespace
} // namespace quorate::driver
