// Tests mixed-version clusters: new features start when all members support them, and no node that
// is still needed halts.
#include "tests/driver/cluster.hpp"
#include "tests/sim/checks/liveness.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

namespace quorate::driver {
namespace {

using membership::feature_level_min;

constexpr auto newest_feature_level = membership::this_build.feature_level;

/// Restarts the node as a build with the given feature level.
void restart_at_feature_level(cluster& c, std::size_t node, std::uint16_t feature_level) {
  c.world.crash(node, true);
  c.world.at(node).options.versions.feature_level = feature_level;
  c.world.start(node);
}

TEST(upgrade, isnt_undone_by_a_member_that_is_started_with_the_old_build) {
  cluster c;
  c.found(3);
  EXPECT_EQ(c.nodes().feature_level(), newest_feature_level) << "founded at the level of its build";
  const auto f = c.follower();
  c.world.crash(f, true);
  c.world.at(f).options.versions.feature_level = feature_level_min;
  c.world.start(f);
  ASSERT_TRUE(c.comes_true([&] { return c.halted(f) == errc::feature_level_too_low; }));
  EXPECT_EQ(c.nodes().feature_level(), newest_feature_level);
  c.world.crash(f, true);
  c.world.at(f).options.versions = membership::this_build;
  c.world.start(f);
  ASSERT_TRUE(c.settles()) << sim::unsettled(c.world);
}

TEST(upgrade, admits_an_old_build_only_after_it_is_upgraded) {
  cluster c;
  c.found(3);
  c.defaults.versions.feature_level = feature_level_min;
  const auto old = c.add();
  c.world.run_for(sim::seconds(5));
  EXPECT_EQ(c.position(c.id(old)), "auto_join/outsider");
  c.world.crash(old, true);
  c.world.at(old).options.versions = membership::this_build;
  c.world.start(old);
  ASSERT_TRUE(c.comes_true([&] { return c.position(c.id(old)) == "auto_join/learner"; }));
}

// A node halts when it applies a feature level higher than its own, even while that node is being
// replaced.
TEST(upgrade, by_replacement_completes_while_another_member_is_down) {
  for (const bool old_one_leads : {false, true}) {
    cluster c;
    c.policy.replace_after_ms = 0;
    c.defaults.versions.feature_level = feature_level_min;
    c.found(3);
    const auto old = old_one_leads ? c.leader() : c.follower();
    std::size_t down = 0;
    for (std::size_t i = 0; i < 3; ++i)
      if (i != old) {
        restart_at_feature_level(c, i, newest_feature_level);
        ASSERT_TRUE(c.settles()) << sim::unsettled(c.world);
        down = i != c.leader() ? i : down;
      }
    c.defaults.versions = membership::this_build;
    const auto fresh = c.add();
    ASSERT_TRUE(c.comes_true([&] { return c.position(c.id(fresh)) == "auto_join/learner"; }));
    ASSERT_TRUE(c.settles()) << sim::unsettled(c.world);
    ASSERT_EQ(c.nodes().feature_level(), feature_level_min);
    c.world.crash(down, true);
    const auto done = c.intend(
      membership::replace_intent{c.id(old), c.id(fresh), membership::replaced_fate::standby});
    ASSERT_EQ(done.refusal.code, errc::none) << to_string(done.refusal);
    ASSERT_TRUE(c.comes_true([&] { return c.nodes().feature_level() == newest_feature_level; }))
      << c.lines.tail();
    EXPECT_FALSE(c.nodes().is_joint());
    EXPECT_EQ(c.halted(old), errc::none);
    c.world.start(down);
    ASSERT_TRUE(c.settles()) << sim::unsettled(c.world);
  }
}

TEST(upgrade, waits_for_a_node_pinned_to_a_lower_level) {
  cluster c;
  c.defaults.versions.feature_level = feature_level_min;
  c.found(3);
  for (const std::size_t i : {0U, 1U, 2U}) {
    EXPECT_EQ(c.nodes().feature_level(), feature_level_min);
    restart_at_feature_level(c, i, newest_feature_level);
    ASSERT_TRUE(c.settles()) << sim::unsettled(c.world);
  }
  EXPECT_EQ(c.nodes().feature_level(), newest_feature_level);
  restart_at_feature_level(c, 1, feature_level_min);
  ASSERT_TRUE(c.comes_true([&] { return c.halted(1) == errc::feature_level_too_low; }));
  const auto option = "started with --feature-level " + std::to_string(feature_level_min);
  EXPECT_NE(c.world.at(1).node->halt_reason().message.find(option), std::string::npos);
  restart_at_feature_level(c, 1, newest_feature_level);
  ASSERT_TRUE(c.settles()) << sim::unsettled(c.world);
}

TEST(upgrade, of_a_node_without_a_protocol_in_common_is_refused) {
  cluster c;
  c.found(3);
  c.defaults.versions.protocol_min = c.defaults.versions.protocol_max = 2;
  const auto other = c.add();
  ASSERT_TRUE(c.comes_true([&] { return c.halted(other) == errc::protocol_unsupported; }));
}

} // namespace
} // namespace quorate::driver
