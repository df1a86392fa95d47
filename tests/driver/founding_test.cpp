// How a cluster begins, and how nodes come to it by themselves.
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <optional>
#include <utility>
#include <vector>

namespace quorate::driver {
namespace {

TEST(founding, is_done_once_and_then_already_so) {
  cluster c;
  c.add();
  c.world.run_for(sim::ms(50));
  const auto first = c.provision(0);
  EXPECT_EQ(first.refusal.code, errc::none);
  EXPECT_TRUE(first.changed);
  const auto second = c.provision(0);
  EXPECT_EQ(second.refusal.code, errc::none);
  EXPECT_FALSE(second.changed);
  EXPECT_EQ(second.cluster, first.cluster);
  EXPECT_EQ(c.nodes().version(), config_version{1});
}

TEST(founding, is_already_so_after_a_restart) {
  cluster c;
  c.found(1);
  const auto before = c.world.at(0).node->identity().cluster;
  c.restart(0);
  c.world.run_for(sim::ms(200));
  const auto again = c.provision(0);
  EXPECT_FALSE(again.changed);
  EXPECT_EQ(again.cluster, before);
}

TEST(founding, is_refused_where_a_seed_has_a_cluster) {
  cluster c;
  c.found(1);
  // A node that isn't registered yet, because the founder's cluster has another name.
  auto o = c.defaults;
  o.name = "stranger";
  o.cluster_name = "sim";
  o.seeds = {"n0"};
  o.join_backoff_ms_min = 60'000;
  o.join_backoff_ms_max = 60'000;
  const auto stranger = c.world.add(o);
  c.world.net().cut(0, stranger); // The answer to its registration doesn't arrive.
  c.world.start(stranger);
  c.world.run_for(sim::ms(100));
  c.world.net().mend();
  const auto reply = c.provision(stranger);
  EXPECT_EQ(reply.refusal.code, errc::peer_has_cluster);
  EXPECT_FALSE(reply.changed);
  EXPECT_FALSE(c.world.at(stranger).node->identity().cluster);
}

// Processes of a service whose program founds a cluster if there is none.
TEST(founding, by_several_nodes_at_once_makes_one_cluster) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    cluster c{seed};
    c.defaults.seeds = {"n1", "n2"}; // Each knows all of them.
    for (int i = 0; i < 3; ++i)
      c.add();
    std::vector<ops::provision_reply> got;
    for (std::size_t i = 0; i < 3; ++i) {
      c.world.run_for(sim::ms(seed * (i + 1) % 40));
      c.world.ask(
        i, membership::provision_request{"sim", c.policy},
        [&got](const reply_body& said) { got.push_back(std::get<ops::provision_reply>(said)); });
    }
    ASSERT_TRUE(c.comes_true([&] { return got.size() == 3; })) << "seed " << seed;
    int changed = 0;
    for (const auto& x : got) {
      changed += x.changed ? 1 : 0;
      // One that was asked late has joined already.
      EXPECT_TRUE(x.refusal.code == errc::none || x.refusal.code == errc::peer_has_cluster)
        << "seed " << seed << ": " << to_string(x.refusal);
    }
    EXPECT_EQ(changed, 1) << "seed " << seed;
    EXPECT_TRUE(c.settles()) << c.lines.tail();
    EXPECT_EQ(c.nodes().rows().size(), 3U);
  }
}

TEST(joining, three_nodes_become_members_by_themselves_and_take_a_write) {
  cluster c;
  c.found(3);
  EXPECT_EQ(c.nodes().members().size(), 3U);
  EXPECT_EQ(c.put("k", "v").outcome, errc::none);
  EXPECT_EQ(c.get("k").value, "v");
}

TEST(joining, survives_a_lost_answer_to_the_registration) {
  cluster c;
  c.found(1);
  const auto late = c.add();
  c.world.net().cut(0, late);
  // The cluster knows it, and it doesn't know that.
  ASSERT_TRUE(c.comes_true([&] { return c.nodes().find_by_name("n1") != nullptr; }));
  c.world.run_for(sim::seconds(1));
  EXPECT_FALSE(c.id(late));
  c.world.net().mend();
  ASSERT_TRUE(c.settles()) << c.lines.tail();
  EXPECT_GT(c.times(sim::situation::registered_again), 0U);
  EXPECT_EQ(c.nodes().rows().size(), 2U) << "the same node, not one more";
  EXPECT_EQ(c.position(c.id(late)), "member/voter");
}

TEST(joining, a_node_of_another_cluster_name_is_told_and_halts) {
  cluster c;
  c.found(1);
  auto o = c.defaults;
  o.name = "stranger";
  o.cluster_name = "other";
  o.seeds = {"n0"};
  const auto stranger = c.world.add(o);
  c.world.start(stranger);
  ASSERT_TRUE(
    c.comes_true([&] { return c.world.at(stranger).node->halt_reason().code != errc::none; }));
  EXPECT_EQ(c.world.at(stranger).node->halt_reason().code, errc::cluster_name_differs);
}

// -- how long it takes --------------------------------------------------------------------------------

/// Long waits everywhere: what happens soon isn't owed to them.
struct patient_cluster : cluster {
  explicit patient_cluster(std::uint64_t seed = 1) : cluster{seed} {
    policy.stabilization_ms = 0;
    defaults.discovery_timeout_ms = 60'000;
    defaults.join_backoff_ms_min = 60'000;
    defaults.join_backoff_ms_max = 60'000;
    defaults.heartbeat_ms = 5'000;
    defaults.controller_report_interval_ms = 60'000;
  }
};

TEST(founding, doesnt_wait_for_seeds_that_have_answered) {
  patient_cluster c;
  for (int i = 0; i < 3; ++i)
    c.add();
  c.world.run_for(sim::ms(50));
  const auto begin = c.world.now();
  EXPECT_TRUE(c.provision(0).changed);
  EXPECT_LE(c.world.now() - begin, sim::ms(200));
}

TEST(founding, asks_a_seed_again_that_started_after_it) {
  patient_cluster c;
  const auto node = [&c](const char* name, const char* seed) {
    auto o = c.defaults;
    o.name = name;
    o.seeds = {seed};
    return c.world.add(std::move(o));
  };
  const auto founder = node("founder", "late");
  const auto late = node("late", "founder");
  c.world.start(founder);
  c.world.run_for(sim::ms(50));
  std::optional<ops::provision_reply> got;
  c.world.ask(founder, membership::provision_request{"sim", c.policy},
              [&got](const reply_body& said) { got = std::get<ops::provision_reply>(said); });
  c.world.run_for(sim::seconds(1));
  EXPECT_FALSE(got) << "it may have a cluster";
  c.world.start(late);
  ASSERT_TRUE(c.comes_true([&] { return got.has_value(); }, sim::ms(500)));
  EXPECT_TRUE(got->changed);
}

TEST(joining, of_nodes_that_asked_before_there_was_a_cluster_takes_a_few_round_trips) {
  patient_cluster c;
  c.add();
  c.world.run_for(sim::ms(50)); // Before its disk knows who it is, it answers nobody.
  c.add();
  c.add();
  c.world.run_for(sim::ms(500)); // Both have asked in vain.
  EXPECT_TRUE(c.provision(0).changed);
  const auto begin = c.world.now();
  ASSERT_TRUE(c.comes_true([&] { return c.nodes().members().size() == 3; }, sim::seconds(1)))
    << c.lines.tail();
  EXPECT_LE(c.world.now() - begin, sim::ms(15 * c.defaults.tick_ms));
}

// Three processes that start at once: the first questions arrive where nobody listens yet.
TEST(joining, of_seeds_that_asked_in_vain_takes_a_few_round_trips) {
  patient_cluster c;
  c.defaults.seeds = {"n1", "n2"}; // The founder's, too.
  for (int i = 0; i < 3; ++i)
    c.add();
  c.world.net().cut(0, 1);
  c.world.net().cut(0, 2);
  c.world.run_for(sim::ms(50));
  c.world.net().mend();
  ASSERT_EQ(c.provision(0).refusal.code, errc::none);
  EXPECT_TRUE(c.comes_true([&] { return c.nodes().members().size() == 3; }, sim::ms(500)));
}

TEST(restart, of_all_nodes_brings_back_cluster_and_data) {
  cluster c;
  c.found(3);
  c.put("k", "v");
  for (std::size_t i = 0; i < 3; ++i)
    c.world.crash(i, true);
  for (std::size_t i = 0; i < 3; ++i)
    c.world.start(i);
  ASSERT_TRUE(c.settles()) << c.lines.tail();
  EXPECT_EQ(c.nodes().rows().size(), 3U) << "each under its id";
  EXPECT_EQ(c.get("k").value, "v");
  // The checkers compare hashes at each step; here once by hand.
  const auto hash = c.world.at(0).node->state_machine()->state_hash();
  for (std::size_t i = 1; i < 3; ++i)
    EXPECT_EQ(c.world.at(i).node->state_machine()->state_hash(), hash);
}

} // namespace
} // namespace quorate::driver
