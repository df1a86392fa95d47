// When a node that has just started may report that it is ready.
#include "quorate/rollout.hpp"

#include "runtime/membership/answers/replies.hpp"
#include "tests/membership/observing_leader.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <set>
#include <string>

namespace quorate::membership {
namespace {

using namespace situations;
using testing::HasSubstr;

/// The nodes in `down` haven't written the leader's entry, and were last heard `silent_ms` ago.
std::string blocker_of_node(std::uint32_t self, const written_cluster& cluster,
                            const std::set<std::uint32_t>& down = {}, std::uint64_t silent_ms = 0) {
  const auto config = cluster.config();
  log_seen log;
  log.entry = log.durable = log_index{100};
  for (const auto& [id, row] : config.rows())
    if (id.value != 1)
      log.replicas.push_back({id, log_index{down.count(id.value) != 0 ? 99U : 100U}, silent_ms});
  nodes_filter own_row;
  own_row.ids = {node_id{self}};
  return rollout_blocker(node_id{self}, make_nodes_page(config, see(config), own_row)->nodes,
                         make_health_report(config, node_id{1}, log));
}

TEST(a_starting_voter, waits_for_its_own_log_but_not_for_other_servers) {
  EXPECT_THAT(blocker_of_node(2, three_members_and_a_spare(), {2}), HasSubstr("caught up"));
  EXPECT_EQ(blocker_of_node(2, three_members_and_a_spare(), {3, 4}), "");
}

TEST(a_starting_spare, waits_while_a_vote_is_missing) {
  auto cluster = three_members_and_a_spare().outsiders({5});
  for (const std::uint32_t spare : {4U, 5U}) {
    EXPECT_EQ(blocker_of_node(spare, cluster, {4}), "");
    EXPECT_THAT(blocker_of_node(spare, cluster, {3}), HasSubstr("node-3 is down"));
    EXPECT_THAT(blocker_of_node(spare, written_cluster{cluster}.target(5)), HasSubstr("3 of 5"));
  }
  cluster.row(3).lost = true;
  EXPECT_THAT(blocker_of_node(5, cluster), HasSubstr("disk is lost"));
}

TEST(a_starting_spare, waits_while_a_stopped_spare_may_still_get_a_vote) {
  const auto cluster = three_members_and_a_spare().outsiders({5}).zones("aabcc");
  EXPECT_THAT(blocker_of_node(5, cluster, {4}), HasSubstr("about to get a vote"));
  EXPECT_EQ(blocker_of_node(5, cluster, {4}, 60 * seconds), "");
}

TEST(a_starting_server, waits_for_the_end_of_a_joint_change) {
  const auto cluster = written_cluster{}.members({1, 2, 4}).outsiders({3}).outgoing({1, 2, 3});
  EXPECT_THAT(blocker_of_node(4, cluster), HasSubstr("in progress"));
  EXPECT_THAT(blocker_of_node(9, cluster), HasSubstr("doesn't list"));
}

TEST(a_node_that_cannot_take_the_vote, is_ready_while_a_voter_is_down) {
  auto cluster = three_members_and_a_spare().outsiders({5, 6}).parked({7});
  cluster.row(5).versions.kind = node_kind::worker;
  cluster.row(6).versions.kind = node_kind::in_memory;
  for (const std::uint32_t node : {5U, 6U, 7U})
    EXPECT_EQ(blocker_of_node(node, cluster, {3}), "") << node;
  cluster.row(3).versions.kind = node_kind::in_memory;
  EXPECT_NE(blocker_of_node(6, cluster, {3}), "");
}

} // namespace
} // namespace quorate::membership
