// What a node was told of its own storage outlives its restarts; what passes doesn't.
#include "runtime/base/verdict.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::driver {
namespace {

/// A follower whose disk is what it was one restart ago, and that was told so.
std::size_t rolled_back(cluster& c) {
  const auto f = c.follower();
  const auto old = c.world.at(f).disk.durable();
  c.restart(f);
  EXPECT_TRUE(c.settles());
  c.world.watch_no_more();
  c.world.crash(f, true);
  c.world.at(f).disk.replace_disk(old);
  c.world.start(f);
  EXPECT_TRUE(c.comes_true([&] { return c.halted(f) == errc::storage_in_use; }));
  return f;
}

TEST(a_rolled_back_disk, is_known_to_its_node_after_any_number_of_restarts) {
  cluster c;
  c.found(3);
  const auto f = rolled_back(c);
  for (int i = 0; i < 3; ++i) {
    c.restart(f);
    EXPECT_EQ(c.halted(f), errc::storage_in_use) << i;
    EXPECT_EQ(c.world.at(f).node->status().name, "n" + std::to_string(f));
    c.world.run_for(sim::seconds(1));
  }
}

TEST(a_rolled_back_disk, elects_nobody_after_a_restart) {
  cluster c;
  c.policy.warm_spares = 0;
  c.found(3);
  const auto f = rolled_back(c);
  c.world.crash(c.leader(), true);
  c.restart(f);
  c.world.run_for(sim::seconds(20));
  EXPECT_FALSE(c.world.leader()) << "what it acknowledged before would be lost";
}

TEST(a_rolled_back_disk, is_durably_known_before_its_node_says_so) {
  cluster c;
  c.found(3);
  const auto f = rolled_back(c);
  const auto& kept = c.world.at(f).disk.durable().identity();
  ASSERT_TRUE(kept);
  EXPECT_EQ(base::read_marker_name(kept->name).retirement_reason, errc::storage_in_use);
}

TEST(a_removed_node, knows_that_before_anybody_tells_it_again) {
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

TEST(a_node, that_asked_for_a_cluster_of_another_name_may_ask_again) {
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
  EXPECT_TRUE(c.comes_true([&] { return c.world.at(i).node->joined(); }));
}

TEST(a_marker, says_whose_the_storage_is_and_why_it_never_votes_again) {
  const auto kept = base::name_of_retired_storage("n3", errc::storage_in_use);
  EXPECT_EQ(kept, "n3 (storage_in_use: never votes again)") << "older builds show it as it is";
  EXPECT_EQ(base::read_marker_name(kept).node_name, "n3");
  EXPECT_EQ(base::read_marker_name(kept).retirement_reason, errc::storage_in_use);
  for (const auto* name : {"n3", "", "n3 (blue)", ": never votes again)",
                           "n3 (: never votes again)", "n3 (none: never votes again)"}) {
    EXPECT_EQ(base::read_marker_name(name).node_name, name);
    EXPECT_EQ(base::read_marker_name(name).retirement_reason, errc::none) << name;
  }
}

} // namespace
} // namespace quorate::driver
