// Tests that nodes with the same list of initial nodes bootstrap one cluster.
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

namespace quorate::driver {
namespace {

/// Nodes `n0`, `n1`, ... with the same list of initial nodes. None is started yet.
struct cluster_of_initial_nodes : cluster {
  explicit cluster_of_initial_nodes(std::size_t count, std::uint64_t seed = 1) : cluster{seed} {
    policy.target_members = static_cast<std::uint32_t>(count | 1U);
    for (std::size_t i = 0; i < count; ++i)
      defaults.initial_nodes.push_back({"n" + std::to_string(i), "n" + std::to_string(i)});
    defaults.initial_policy = policy;
    defaults.cluster_name = "sim";
    for (std::size_t i = 0; i < count; ++i)
      world.add(options_of(i));
  }

  options options_of(std::size_t i) const {
    auto o = defaults;
    o.name = o.address = "n" + std::to_string(i);
    for (const auto& node : o.initial_nodes)
      o.seeds.push_back(node.address);
    return o;
  }

  void start_all() {
    for (std::size_t i = 0; i < world.size(); ++i)
      world.start(i);
  }

  fingerprint cluster_fingerprint_of(std::size_t i) const {
    return world.at(i).node->identity().cluster;
  }
  error wait_reason_of(std::size_t i) const {
    return world.at(i).node->group_bootstrap().wait_reason();
  }
  /// Waits until all nodes are members of one cluster that has a leader.
  bool wait_for_bootstrap(sim::micros timeout = sim::seconds(20)) {
    return comes_true([this] { return world.leader() && nodes().members().size() == world.size(); },
                      timeout);
  }
  std::optional<ops::provision_reply> force_bootstrap(std::size_t node,
                                                      sim::micros timeout = sim::seconds(5)) {
    return ask<ops::provision_reply>(node, membership::forced_provision_request{{"sim", policy}},
                                     timeout);
  }
};

TEST(initial_nodes, that_start_together_form_one_cluster) {
  cluster_of_initial_nodes c{3};
  c.start_all();
  ASSERT_TRUE(c.wait_for_bootstrap(sim::seconds(1))) << c.lines.tail();
  EXPECT_EQ(c.nodes().version(), config_version{1}) << "all are members by the first entry";
  EXPECT_EQ(c.put("k", "v").outcome, errc::none);
  EXPECT_EQ(c.nodes().policy().target_members, 3U);
  EXPECT_EQ(c.nodes().feature_level(), membership::this_build.feature_level);
}

TEST(initial_nodes, elect_a_leader_without_waiting_for_a_timeout) {
  cluster_of_initial_nodes c{3};
  for (std::size_t i = 0; i < 3; ++i)
    c.world.at(i).options.tick_ms = 1'000;
  c.start_all();
  EXPECT_TRUE(c.wait_for_bootstrap(sim::ms(900))) << c.lines.tail();
}

TEST(initial_nodes, start_in_any_order_and_at_any_time) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    cluster_of_initial_nodes c{3, seed};
    std::vector<std::size_t> order{0, 1, 2};
    for (std::uint64_t i = 0; i < seed % 6; ++i)
      std::next_permutation(order.begin(), order.end());
    for (const auto i : order) {
      c.world.start(i);
      c.world.run_for(sim::ms(seed * 400 % 1'700));
    }
    ASSERT_TRUE(c.wait_for_bootstrap()) << "seed " << seed << '\n' << c.lines.tail();
    EXPECT_EQ(c.nodes().rows().size(), 3U);
  }
}

TEST(initial_nodes, wait_for_each_other) {
  cluster_of_initial_nodes c{3};
  c.world.start(0);
  c.world.start(2);
  c.world.run_for(sim::seconds(5));
  EXPECT_FALSE(c.world.leader());
  EXPECT_FALSE(c.id(0));
  EXPECT_EQ(c.wait_reason_of(0).code, errc::initial_nodes_missing);
  EXPECT_EQ(c.wait_reason_of(0).message,
            "n0, n1, n2 bootstrap the cluster together. n1=n1 hasn't responded.");
  const auto refused = c.provision(0);
  EXPECT_EQ(refused.refusal.code, errc::initial_nodes_missing);
  EXPECT_EQ(refused.refusal.message, c.wait_reason_of(0).message);
  c.world.start(1);
  EXPECT_TRUE(c.wait_for_bootstrap(sim::seconds(2))) << c.lines.tail();
}

TEST(initial_nodes, form_one_cluster_despite_crashes) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    cluster_of_initial_nodes c{3, seed};
    c.start_all();
    auto rng = c.world.stream(77);
    for (int i = 0; i < 6; ++i) {
      c.world.run_for(rng.between(100, 20'000));
      const auto victim = rng.below(3);
      c.world.crash(victim, rng.chance(50));
      c.world.start(victim);
    }
    ASSERT_TRUE(c.wait_for_bootstrap()) << "seed " << seed << '\n' << c.lines.tail();
    EXPECT_EQ(c.nodes().rows().size(), 3U);
  }
}

TEST(initial_nodes, form_one_cluster_despite_a_lost_disk) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    cluster_of_initial_nodes c{3, seed};
    c.start_all();
    auto rng = c.world.stream(78);
    c.world.run_for(rng.between(100, 12'000));
    const auto victim = seed % 3;
    c.world.crash(victim, true);
    c.world.wipe(victim);
    c.world.run_for(rng.between(100, 12'000));
    c.world.start(victim);
    ASSERT_TRUE(c.comes_true([&] { return c.world.leader() && c.cluster_fingerprint_of(victim); }))
      << "seed " << seed << '\n'
      << c.lines.tail();
    std::set<std::pair<std::uint64_t, std::uint64_t>> clusters;
    for (std::size_t i = 0; i < 3; ++i)
      clusters.insert({c.cluster_fingerprint_of(i).high, c.cluster_fingerprint_of(i).low});
    EXPECT_EQ(clusters.size(), 1U) << "seed " << seed << '\n' << c.lines.tail();
  }
}

TEST(initial_nodes, with_different_lists_wait_and_report_the_mismatch) {
  cluster_of_initial_nodes c{3};
  auto other = c.options_of(1);
  other.initial_nodes[2].address = "elsewhere";
  c.world.at(1).options = other;
  c.start_all();
  c.world.run_for(sim::seconds(5));
  EXPECT_FALSE(c.id(0));
  EXPECT_FALSE(c.id(1));
  for (std::size_t i : {0, 1})
    EXPECT_EQ(c.wait_reason_of(i).code, errc::initial_nodes_differ) << i;
  EXPECT_EQ(c.wait_reason_of(1).message,
            "n0 at n0 was started with --initial-nodes n0=n0,n1=n1,n2=n2, and this node with "
            "n0=n0,n1=n1,n2=elsewhere: the bootstrap waits until all lists are equal.");
  c.world.crash(1, true);
  c.world.at(1).options = c.options_of(1);
  c.world.start(1);
  EXPECT_TRUE(c.wait_for_bootstrap(sim::seconds(3))) << c.lines.tail();
}

TEST(initial_nodes, rejoin_the_existing_cluster_after_losing_a_disk) {
  cluster_of_initial_nodes c{3};
  c.start_all();
  ASSERT_TRUE(c.wait_for_bootstrap());
  const auto before = c.cluster_fingerprint_of(0);
  c.put("k", "v");
  c.world.crash(0, true);
  c.world.wipe(0);
  c.world.start(0);
  ASSERT_TRUE(c.comes_true([&] { return c.id(0) == node_id{4}; })) << c.lines.tail();
  EXPECT_EQ(c.cluster_fingerprint_of(0), before);
  EXPECT_EQ(c.get("k").value, "v");
}

TEST(initial_nodes, bootstrap_a_new_cluster_if_all_disks_are_empty) {
  cluster_of_initial_nodes c{3};
  c.start_all();
  ASSERT_TRUE(c.wait_for_bootstrap());
  const auto before = c.cluster_fingerprint_of(0);
  for (std::size_t i = 0; i < 3; ++i) {
    c.world.crash(i, true);
    c.world.wipe(i);
  }
  c.world.watch_no_more(); // The invariant checks would report the lost data.
  c.start_all();
  ASSERT_TRUE(c.comes_true([&] {
    return c.cluster_fingerprint_of(0)
           && c.cluster_fingerprint_of(1) == c.cluster_fingerprint_of(0);
  }));
  EXPECT_NE(c.cluster_fingerprint_of(0), before);
  EXPECT_EQ(c.world.at(0).node->bootstrap_node_count(), 3U)
    << "an operator has to look for the disks";
  c.restart(0);
  ASSERT_TRUE(c.comes_true([&] { return c.has_log(0); }));
  EXPECT_EQ(c.world.at(0).node->bootstrap_node_count(), 0U) << "it is news no more";
}

TEST(a_forced_bootstrap, includes_the_reachable_nodes) {
  cluster_of_initial_nodes c{3};
  c.world.start(1);
  c.world.start(2);
  c.world.run_for(sim::seconds(1));
  const auto done = c.force_bootstrap(2);
  ASSERT_TRUE(done) << c.lines.tail();
  EXPECT_EQ(done->refusal.code, errc::none) << to_string(done->refusal);
  EXPECT_TRUE(done->changed);
  ASSERT_TRUE(c.comes_true([&] { return c.world.leader().has_value(); }));
  EXPECT_EQ(c.nodes().members().size(), 2U);
  c.world.start(0); // A new machine replaces the dead one.
  EXPECT_TRUE(c.comes_true([&] { return c.nodes().members().size() == 3; })) << c.lines.tail();
}

TEST(a_forced_bootstrap, needs_a_majority) {
  cluster_of_initial_nodes c{3};
  c.world.start(1);
  c.world.run_for(sim::seconds(1));
  const auto refused = c.force_bootstrap(1);
  ASSERT_TRUE(refused);
  EXPECT_EQ(refused->refusal.code, errc::initial_nodes_missing);
  EXPECT_EQ(refused->refusal.message,
            "1 of 3 initial nodes are reachable, and a majority is needed. n0=n0,n2=n2 haven't "
            "responded.");
}

TEST(a_forced_bootstrap, is_refused_if_a_peer_has_a_cluster) {
  cluster_of_initial_nodes c{3};
  c.start_all();
  ASSERT_TRUE(c.wait_for_bootstrap());
  c.world.crash(0, true);
  c.world.crash(2, true);
  c.world.wipe(2);
  c.world.start(2);
  c.world.run_for(sim::seconds(1));
  const auto refused = c.force_bootstrap(2);
  ASSERT_TRUE(refused);
  EXPECT_EQ(refused->refusal.code, errc::peer_has_cluster) << c.lines.tail();
}

TEST(a_single_initial_node, bootstraps_immediately) {
  cluster_of_initial_nodes c{1};
  c.start_all();
  EXPECT_TRUE(c.wait_for_bootstrap(sim::ms(500))) << c.lines.tail();
}

} // namespace
} // namespace quorate::driver
