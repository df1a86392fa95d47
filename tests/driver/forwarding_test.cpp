// Tests to which addresses a node forwards the requests of clients that can't reach them directly.
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <variant>

namespace quorate::driver {
namespace {

constexpr auto client = wire::peer_role::client;
constexpr auto operator_ = wire::peer_role::operator_;

TEST(a_node, forwards_only_to_nodes_of_its_cluster) {
  cluster c;
  c.policy.target_members = 3;
  c.policy.warm_spares = 0;
  c.found(4);
  for (std::size_t i = 0; i < c.world.size(); ++i) {
    const auto& node = *c.world.at(i).node;
    const bool outsider = node.raft_core() == nullptr;
    for (const auto& row : c.nodes().rows()) {
      if (row.second.state != node_state::member)
        continue;
      EXPECT_EQ(node.check_forwarding_target(row.second.address, client).code, errc::none) << i;
    }
    EXPECT_EQ(node.check_forwarding_target("elsewhere:22", client).code, errc::unreachable) << i;
    EXPECT_EQ(node.check_forwarding_target("elsewhere:22", operator_).code,
              outsider ? errc::none : errc::unreachable)
      << "without a log it doesn't know all nodes, and takes an operator's word: " << i;
  }
}

TEST(a_node, without_a_cluster_forwards_nothing) {
  cluster c;
  const auto alone = c.add();
  c.world.run_for(sim::seconds(1));
  EXPECT_EQ(c.world.at(alone).node->check_forwarding_target("n0", operator_).code,
            errc::unprovisioned);
}

TEST(a_node, without_a_log_redirects_to_another_member_when_the_leader_is_down) {
  cluster c;
  c.policy.target_members = 3;
  c.policy.warm_spares = 0;
  c.found(4);
  const auto outsider = c.outsider();
  const auto leader_address = c.world.at(c.leader()).options.address;
  const auto hint = [&] {
    const auto response = c.ask<kv::reply>(
      outsider, kv::request{kv::read_request{"k", kv::consistency::linearizable}});
    return response ? std::get<error>(*response).leader_address : std::string{};
  };
  ASSERT_EQ(hint(), leader_address);
  c.world.crash(c.leader(), true);
  c.world.at(outsider).node->on_peer_down(leader_address);
  const auto next = hint();
  EXPECT_NE(next, leader_address);
  EXPECT_NE(next, "") << "that one votes, and knows who leads next";
  ASSERT_TRUE(c.comes_true([&] { return hint() == c.world.at(c.leader()).options.address; }));
}

/// Returns the longest time for which an outsider knows no leader, while six leaders crash.
sim::micros longest_leaderless_time(std::uint64_t seed, std::uint64_t peer_down_percent) {
  cluster c{seed};
  c.defaults.heartbeat_ms = options{}.heartbeat_ms;
  c.policy.warm_spares = 0;
  c.policy.replace_after_ms = 600'000;
  c.found(4);
  c.world.conditions().peer_down_percent = peer_down_percent;
  const auto& outsider = *c.world.at(c.outsider()).node;
  c.world.run_for(sim::seconds(2)); // The outsider learns of all members.
  sim::micros longest{};
  for (int crashes = 0; crashes < 6; ++crashes) {
    const auto leader = c.leader();
    const auto leader_id = c.id(leader);
    c.world.crash(leader, true);
    auto last_known = c.world.now();
    EXPECT_TRUE(c.comes_true([&] {
      if (outsider.leader())
        last_known = c.world.now();
      longest = std::max(longest, c.world.now() - last_known);
      return outsider.leader() && outsider.leader() != leader_id;
    }));
    c.world.start(leader);
    c.world.run_for(sim::ms(500 + 50 * seed)); // Each seed hits another phase of the heartbeats.
  }
  return longest;
}

// The etcd server refuses requests that require a leader after 2 s without a leader.
TEST(a_node, without_a_log_finds_the_next_leader_in_time) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    EXPECT_EQ(longest_leaderless_time(seed, 100), sim::ms(0)) << "process crashes, seed " << seed;
    EXPECT_LT(longest_leaderless_time(seed, 0), sim::seconds(1)) << "host crashes, seed " << seed;
  }
}

} // namespace
} // namespace quorate::driver
