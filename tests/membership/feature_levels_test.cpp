// Raising the feature level while some nodes still run an old release. Release 0.1.0 aborts on
// unknown entries; both 0.1.0 and 0.2.0 halt when they see a higher level.
#include "runtime/membership/feature_levels.hpp"

#include "tests/membership/stand_in_driver.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace quorate::membership {

namespace {

using namespace situations;
using e = lifecycle_event;

const node_versions versions_of_0_1_0{1, 1, 1, 2};
const node_versions versions_reported_by_0_2_0{1, 1, 3, 2};
constexpr auto newest_level = this_build.feature_level;

/// Returns a level-2 cluster of three members, a learner and an outsider. All nodes except `old`
/// run this build.
written_cluster make_cluster_with_old_node(std::uint32_t old) {
  auto out = written_cluster{}.members({1, 2, 3}).learners({4}).outsiders({5});
  for (std::uint32_t node = 1; node <= 5; ++node)
    out.row(node).versions = node == old ? versions_of_0_1_0 : versions_to_report(this_build);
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
  driver.tell(make_version_report(driver.config(), 1, versions_to_report(this_build)));
}

} // namespace

TEST(a_build, reports_only_a_level_that_older_leaders_support) {
  const auto reported = versions_to_report(this_build);
  EXPECT_EQ(reported.feature_level, 2U);
  EXPECT_EQ(supported_feature_level(reported), this_build.feature_level);
  EXPECT_EQ(versions_to_report(versions_of_0_1_0), versions_of_0_1_0);
  auto held = this_build;
  held.feature_level = 2;
  EXPECT_EQ(versions_to_report(held), versions_of_0_1_0)
    << "held back by an option, it is as good as that";
  held.feature_level = 3;
  EXPECT_EQ(versions_to_report(held), versions_reported_by_0_2_0);
}

TEST(the_newest_feature_level, is_reached_from_the_level_of_release_0_2_0) {
  auto cluster = make_cluster_with_old_node(0);
  for (std::uint32_t node = 1; node <= 5; ++node)
    cluster.row(node).versions = versions_to_record(versions_to_report(this_build), 3);
  cluster.row(3).versions = versions_to_record(versions_reported_by_0_2_0, 3);
  auto driver = make_settled_leader(cluster);
  ASSERT_EQ(driver.config().feature_level(), 3U);
  report_leader_version(driver);
  EXPECT_FALSE(driver.proposed());
  driver.tell(make_version_report(driver.config(), 3, versions_to_report(this_build)));
  ASSERT_TRUE(driver.proposed());
  driver.apply();
  EXPECT_EQ(driver.config().feature_level(), newest_level);
}

TEST(the_newest_feature_level, is_written_to_all_rows_when_the_last_node_upgrades) {
  auto driver = make_settled_leader(make_cluster_with_old_node(3));
  report_leader_version(driver);
  EXPECT_FALSE(driver.proposed());
  EXPECT_EQ(nodes_below_feature_level(driver.config(), newest_level), "node-3");
  driver.tell(make_version_report(driver.config(), 3, versions_to_report(this_build)));
  ASSERT_TRUE(driver.proposed());
  EXPECT_EQ(driver.change().changed.size(), 4U) << "members and learners";
  EXPECT_EQ(driver.change().feature_level, newest_level);
  driver.apply();
  EXPECT_EQ(driver.config().feature_level(), newest_level);
  EXPECT_EQ(nodes_below_feature_level(driver.config(), newest_level), "");
  report_leader_version(driver);
  EXPECT_FALSE(driver.proposed());
  driver.tell(make_version_report(driver.config(), 5, versions_to_report(this_build)));
  ASSERT_TRUE(driver.proposed()) << "an outsider follows with its next heartbeat";
  driver.apply();
  EXPECT_EQ(driver.config().find(node_id{5})->versions, this_build);
}

TEST(the_newest_feature_level, waits_until_an_old_voter_has_left) {
  auto driver = make_settled_leader(make_cluster_with_old_node(3));
  driver.ask(replace_intent{node_id{3}, node_id{4}, replaced_fate::removed});
  ASSERT_TRUE(driver.proposed());
  EXPECT_EQ(driver.change().feature_level, 2U);
  driver.apply();
  ASSERT_TRUE(driver.config().is_joint());
  EXPECT_EQ(driver.config().feature_level(), 2U) << "it would halt, and its vote may be needed";
  report_leader_version(driver);
  EXPECT_FALSE(driver.proposed());
  driver.leave();
  EXPECT_EQ(driver.config().feature_level(), 2U);
  report_leader_version(driver);
  driver.apply_all();
  EXPECT_EQ(driver.config().feature_level(), newest_level);
}

TEST(the_newest_feature_level, is_not_reached_if_a_node_downgrades_in_the_same_entry) {
  auto driver = make_settled_leader(make_cluster_with_old_node(0));
  driver.ask(set_target_intent{5, false}); // Both reports queue while this change is in flight.
  report_leader_version(driver);
  driver.tell(make_version_report(driver.config(), 2, versions_of_0_1_0));
  driver.apply();
  ASSERT_TRUE(driver.proposed());
  EXPECT_EQ(driver.change().op.event, e::update);
  driver.apply();
  EXPECT_EQ(driver.config().feature_level(), 2U);
  for (const auto& [id, row] : driver.config().rows())
    EXPECT_LE(row.versions.feature_level, 2U) << id.value;
}

TEST(the_newest_feature_level, is_recorded_for_a_node_that_registers_later) {
  auto cluster = make_cluster_with_old_node(0);
  for (std::uint32_t node = 1; node <= 5; ++node)
    cluster.row(node).versions = this_build;
  auto driver = make_settled_leader(cluster);
  auto request = request_of(8);
  request.versions = versions_to_report(this_build);
  driver.ask_to_register(request);
  request = request_of(9);
  request.versions = versions_of_0_1_0;
  driver.ask_to_register(request);
  driver.apply_all();
  EXPECT_EQ(driver.config().find_by_name("node-8")->versions, this_build);
  EXPECT_EQ(driver.config().find_by_name("node-9")->versions, versions_of_0_1_0);
}

} // namespace quorate::membership
