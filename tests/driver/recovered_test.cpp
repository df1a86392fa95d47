// Nodes of a cluster whose majority was lost, beside the one that was recovered from it by force;
// and clusters that only share a name.
#include "runtime/base/succession.hpp"
#include "runtime/recover/forced.hpp"
#include "tests/driver/cluster.hpp"
#include "tests/recover/snapshot_in_memory.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace quorate::driver {
namespace {

/// Three members, n0 to n2, all down; n0's disk is that of a new cluster.
struct a_recovered_cluster : testing::Test {
  a_recovered_cluster() {
    c.found(3);
    c.put("k", "v");
    c.world.watch_no_more();
    for (std::size_t i = 0; i < 3; ++i)
      c.world.crash(i, true);
    auto& disk = c.world.at(0).disk;
    old = disk.durable_state().identity()->cluster;
    auto batch = recover::make_recovery_batch(
      recover::examine_disk("n0", disk.durable_state().content()),
      base::successor_fingerprint(old, 7), recover::snapshot_in_memory);
    EXPECT_TRUE(batch) << to_string(batch.error());
    auto after = disk.durable_state();
    after.apply(*batch);
    disk.replace_disk(std::move(after));
  }

  const driver& node(std::size_t i) const {
    return *c.world.at(i).node;
  }

  cluster c;
  fingerprint old;
};

TEST_F(a_recovered_cluster, halts_an_old_voter_that_comes_back) {
  c.world.start(0);
  c.world.start(1);
  ASSERT_TRUE(c.comes_true([&] { return c.halted(1) != errc::none; }));
  EXPECT_EQ(c.halted(1), errc::foreign_cluster);
  EXPECT_NE(node(1).halt_reason().message.find("empty directory"), std::string::npos)
    << "it says what to do: " << node(1).halt_reason().message;
  c.world.run_for(sim::seconds(5));
  EXPECT_EQ(c.halted(0), errc::none);
  EXPECT_TRUE(node(0).is_established_leader());
}

/// It only says what it has to say to the other voters.
TEST_F(a_recovered_cluster, halts_an_old_voter_that_knows_no_seeds) {
  c.world.at(1).options.seeds.clear();
  c.world.start(0);
  c.world.start(1);
  ASSERT_TRUE(c.comes_true([&] { return c.halted(1) == errc::foreign_cluster; }));
  EXPECT_EQ(c.halted(0), errc::none);
}

TEST_F(a_recovered_cluster, halts_no_old_voter_that_has_a_leader) {
  c.world.start(1);
  c.world.start(2);
  ASSERT_TRUE(c.comes_true(
    [&] { return node(1).is_established_leader() || node(2).is_established_leader(); }));
  c.world.start(0);
  c.world.run_for(sim::seconds(10));
  for (std::size_t i = 0; i < 3; ++i)
    EXPECT_EQ(c.halted(i), errc::none) << i;
}

TEST_F(a_recovered_cluster, is_not_halted_by_the_old_one) {
  c.world.start(0);
  c.defaults.parked = true; // It gets no log, and would believe more than one that has.
  const auto spare = c.add();
  ASSERT_TRUE(c.comes_true([&] { return node(spare).has_joined(); }));
  ASSERT_TRUE(base::is_recovered_from(node(spare).identity().cluster, old));
  c.world.crash(0, true);
  c.world.start(1);
  c.world.start(2);
  ASSERT_TRUE(c.comes_true(
    [&] { return node(1).is_established_leader() || node(2).is_established_leader(); }));
  c.world.run_for(sim::seconds(20));
  EXPECT_EQ(c.halted(spare), errc::none);
  c.world.start(0);
  const auto before = node(spare).cluster_view().version;
  c.world.run_for(sim::seconds(10));
  EXPECT_EQ(c.halted(0), errc::none);
  EXPECT_EQ(c.halted(spare), errc::none);
  EXPECT_GE(node(spare).cluster_view().version, before);
}

TEST(two_clusters_of_one_name, halt_no_member_of_each_other) {
  cluster c;
  c.found(3);
  c.world.watch_no_more();
  auto o = c.defaults;
  o.name = "apart";
  const auto apart = c.world.add(o);
  c.world.start(apart);
  c.world.run_for(sim::ms(100));
  ASSERT_TRUE(c.provision(apart).changed);
  // Those of the first cluster that are without a leader ask whoever answers.
  c.world.crash(0, true);
  c.world.crash(1, true);
  c.world.at(2).options.seeds = {"apart"};
  c.restart(2);
  c.world.run_for(sim::seconds(20));
  EXPECT_EQ(c.halted(2), errc::none);
  EXPECT_EQ(c.halted(apart), errc::none);
  c.world.start(0);
  EXPECT_TRUE(c.comes_true([&] {
    return c.world.at(0).node->is_established_leader()
           || c.world.at(2).node->is_established_leader();
  }))
    << "and go on when they can";
}

} // namespace
} // namespace quorate::driver
