// Raising the feature level while some nodes still run release 0.7.0, which halts when it sees a
// higher level.
#include "runtime/membership/feature_levels.hpp"

#include "tests/membership/stand_in_driver.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace quorate::membership {

namespace {

using namespace situations;
using e = lifecycle_event;

const node_versions reported_by_0_7_0{1, 1, feature_level_min, 2};
constexpr auto newest_level = this_build.feature_level;

/// Returns a cluster at the preceding level, of three members, a learner and an outsider. All nodes
/// except `old` run this build.
written_cluster make_cluster_with_old_node(std::uint32_t old) {
  auto out = written_cluster{}.members({1, 2, 3}).learners({4}).outsiders({5});
  for (std::uint32_t node = 1; node <= 5; ++node)
    out.row(node).versions = versions_to_record(node == old ? reported_by_0_7_0 : this_build,
                                                feature_level_min);
  return out;
}

node_news make_version_report(const nodes_config& config, std::uint32_t node,
                              const node_versions& versions) {
  return {node_id{node}, {9, 1}, config.find(node_id{node})->address, versions};
}

stand_in_driver make_settled_leader(const written_cluster& cluster) {
  stand_in_driver driver{cluster.config()};
  driver.lead(1);
  driver.hear(20);
  return driver;
}

/// Sends the leader's self-report to its controller, as the driver does when the leader's row is
/// outdated.
void report_leader_version(stand_in_driver& driver) {
  driver.tell(make_version_report(driver.config(), 1, this_build));
}

} // namespace

TEST(the_newest_feature_level, is_written_to_all_rows_when_the_last_node_upgrades) {
  auto driver = make_settled_leader(make_cluster_with_old_node(3));
  report_leader_version(driver);
  EXPECT_FALSE(driver.proposed());
  EXPECT_EQ(nodes_below_feature_level(driver.config(), newest_level), "node-3");
  driver.tell(make_version_report(driver.config(), 3, this_build));
  ASSERT_TRUE(driver.proposed());
  EXPECT_EQ(driver.change().changed.size(), 4U) << "members and learners";
  EXPECT_EQ(driver.change().feature_level, newest_level);
  driver.apply();
  EXPECT_EQ(driver.config().feature_level(), newest_level);
  EXPECT_EQ(nodes_below_feature_level(driver.config(), newest_level), "");
  report_leader_version(driver);
  EXPECT_FALSE(driver.proposed());
  driver.tell(make_version_report(driver.config(), 5, this_build));
  ASSERT_TRUE(driver.proposed()) << "an outsider follows with its next heartbeat";
  driver.apply();
  EXPECT_EQ(driver.config().find(node_id{5})->versions, this_build);
}

TEST(the_newest_feature_level, waits_until_an_old_voter_has_left) {
  auto driver = make_settled_leader(make_cluster_with_old_node(3));
  driver.ask(replace_intent{node_id{3}, node_id{4}, replaced_fate::removed});
  ASSERT_TRUE(driver.proposed());
  EXPECT_EQ(driver.change().feature_level, feature_level_min);
  driver.apply();
  ASSERT_TRUE(driver.config().is_joint());
  EXPECT_EQ(driver.config().feature_level(), feature_level_min)
    << "it would halt, and its vote may be needed";
  report_leader_version(driver);
  EXPECT_FALSE(driver.proposed());
  driver.leave();
  EXPECT_EQ(driver.config().feature_level(), feature_level_min);
  report_leader_version(driver);
  driver.apply_all();
  EXPECT_EQ(driver.config().feature_level(), newest_level);
}

TEST(the_newest_feature_level, is_not_reached_if_a_node_downgrades_in_the_same_entry) {
  auto driver = make_settled_leader(make_cluster_with_old_node(0));
  driver.ask(set_target_intent{5, false}); // Both reports queue while this change is in flight.
  report_leader_version(driver);
  driver.tell(make_version_report(driver.config(), 2, reported_by_0_7_0));
  driver.apply();
  ASSERT_TRUE(driver.proposed());
  EXPECT_EQ(driver.change().op.event, e::update);
  driver.apply();
  EXPECT_EQ(driver.config().feature_level(), feature_level_min);
  for (const auto& [id, row] : driver.config().rows())
    EXPECT_LE(row.versions.feature_level, feature_level_min) << id.value;
}

TEST(the_newest_feature_level, is_recorded_for_a_node_that_registers_later) {
  auto cluster = make_cluster_with_old_node(0);
  for (std::uint32_t node = 1; node <= 5; ++node)
    cluster.row(node).versions = this_build;
  auto driver = make_settled_leader(cluster);
  auto request = request_of(8);
  request.versions = this_build;
  driver.ask_to_register(request);
  request = request_of(9);
  request.versions = reported_by_0_7_0;
  driver.ask_to_register(request);
  driver.apply_all();
  EXPECT_EQ(driver.config().find_by_name("node-8")->versions, this_build);
  EXPECT_EQ(driver.config().find_by_name("node-9")->versions.feature_level, feature_level_min);
}

TEST(the_level_raise, changes_the_rows_of_silent_and_lost_members_and_of_learners) {
  auto cluster = written_cluster{}.members({1, 2, 3}).learners({4}).outsiders({5}).feature_level(2);
  cluster.row(1).versions.format = newest_level;
  cluster.row(3).lost = true;
  auto config = cluster.config();
  ASSERT_TRUE(config.apply(make_level_raise_delta(config)));
  EXPECT_EQ(config.feature_level(), feature_level_min);
  EXPECT_TRUE(config.find(node_id{3})->lost);
  EXPECT_EQ(nodes_below_feature_level(config, newest_level), "node-2, node-3, node-4");
  EXPECT_EQ(config.find(node_id{5})->versions.feature_level, 2U) << "an outsider reports by itself";
}

} // namespace quorate::membership
