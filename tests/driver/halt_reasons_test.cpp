// Tests that a node stays halted across restarts if its storage is permanently unusable, and
// recovers if the reason was transient.
#include "runtime/base/retirement.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::driver {
namespace {

/// Rolls a follower's disk back by one restart, waits until the follower halts, and returns its
/// index.
std::size_t roll_back_a_follower(cluster& c) {
  const auto f = c.follower();
  const auto old = c.world.at(f).disk.durable_state();
  c.restart(f);
  EXPECT_TRUE(c.settles());
  c.world.watch_no_more();
  c.world.crash(f, true);
  c.world.at(f).disk.replace_disk(old);
  c.world.start(f);
  EXPECT_TRUE(c.comes_true([&] { return c.halted(f) == errc::storage_in_use; }));
  return f;
}

TEST(a_rolled_back_disk, keeps_its_node_halted_across_restarts) {
  cluster c;
  c.found(3);
  const auto f = roll_back_a_follower(c);
  for (int i = 0; i < 3; ++i) {
    c.restart(f);
    EXPECT_EQ(c.halted(f), errc::storage_in_use) << i;
    EXPECT_EQ(c.world.at(f).node->status().name, "n" + std::to_string(f));
    c.world.run_for(sim::seconds(1));
  }
}

TEST(a_rolled_back_disk, does_not_vote_after_a_restart) {
  cluster c;
  c.policy.warm_spares = 0;
  c.found(3);
  const auto f = roll_back_a_follower(c);
  c.world.crash(c.leader(), true);
  c.restart(f);
  c.world.run_for(sim::seconds(20));
  EXPECT_FALSE(c.world.leader()) << "what it acknowledged before would be lost";
}

TEST(a_rolled_back_disk, is_marked_durably_before_the_halt_is_reported) {
  cluster c;
  c.found(3);
  const auto f = roll_back_a_follower(c);
  const auto& kept = c.world.at(f).disk.durable_state().identity();
  ASSERT_TRUE(kept);
  EXPECT_EQ(base::parse_marker_name(kept->name).retirement_reason, errc::storage_in_use);
}

TEST(a_removed_node, stays_halted_after_a_restart) {
  cluster c;
  c.found(3);
  const auto f = c.follower();
  ASSERT_EQ(c.intend(membership::remove_intent{c.id(f), true}).refusal.code, errc::none);
  ASSERT_TRUE(c.comes_true([&] { return c.halted(f) == errc::node_removed; }));
  c.restart(f);
  EXPECT_EQ(c.halted(f), errc::node_removed);
}

TEST(a_disk_that_failed, is_tried_again_after_a_restart) {
  cluster c;
  c.found(3);
  const auto f = c.follower();
  c.world.at(f).sync_fails = true;
  c.put("key", "value");
  ASSERT_TRUE(c.comes_true([&] { return c.halted(f) == errc::storage_failed; }));
  c.restart(f);
  EXPECT_EQ(c.halted(f), errc::none);
  EXPECT_TRUE(c.settles());
}

TEST(a_node, joins_after_a_wrong_cluster_name_is_corrected) {
  cluster c;
  c.found(1);
  auto wanted = c.defaults;
  wanted.cluster_name = "another";
  wanted.name = "n1";
  wanted.seeds = {"n0"};
  const auto i = c.world.add(wanted);
  c.world.start(i);
  ASSERT_TRUE(c.comes_true([&] { return c.halted(i) == errc::cluster_name_differs; }));
  c.world.crash(i, true);
  c.world.at(i).options.cluster_name = "sim";
  c.world.start(i);
  EXPECT_TRUE(c.comes_true([&] { return c.world.at(i).node->has_joined(); }));
}

TEST(a_marker, encodes_the_node_name_and_the_retirement_reason) {
  const auto kept = base::name_of_retired_storage("n3", errc::storage_in_use);
  EXPECT_EQ(kept, "n3 (storage_in_use: never votes again)") << "older builds show it as it is";
  EXPECT_EQ(base::parse_marker_name(kept).node_name, "n3");
  EXPECT_EQ(base::parse_marker_name(kept).retirement_reason, errc::storage_in_use);
  for (const auto* name : {"n3", "", "n3 (blue)", ": never votes again)",
                           "n3 (: never votes again)", "n3 (none: never votes again)"}) {
    EXPECT_EQ(base::parse_marker_name(name).node_name, name);
    EXPECT_EQ(base::parse_marker_name(name).retirement_reason, errc::none) << name;
  }
}

} // namespace
} // namespace quorate::driver
