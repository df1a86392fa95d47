// The leader's decisions about a stopping member: who gets its vote, and when it may exit.
#include "runtime/membership/handover.hpp"

#include "tests/membership/observing_leader.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

namespace quorate::membership {
namespace {

using namespace situations;
using testing::ElementsAreArray;
using testing::IsEmpty;

written_cluster with_handovers(written_cluster cluster) {
  return cluster.feature_level(handover_feature_level);
}

sight with_stopping_nodes(std::set<std::uint32_t> nodes) {
  sight out;
  out.stopping = std::move(nodes);
  return out;
}

stop_reply answer_to_stop(const written_cluster& cluster, std::uint32_t node, sight seen,
                          std::vector<node_id> earlier_successors = {}) {
  const auto config = cluster.config();
  seen.stopping.insert(node);
  observations observed;
  observed.reset(node_id{1}, 0, 3 * seconds);
  observed.record_report(report(config, seen, seen.for_ms));
  const stop_request request{home, {node_id{node}, disk(node)}, {}, std::move(earlier_successors)};
  return decide_stop(config, observed, request, config.is_joint());
}

TEST(a_stopping_member, becomes_a_learner_at_once_and_spends_no_budget) {
  observing_leader leader{with_handovers(three_members_and_a_spare()).evicted_one().config()};
  EXPECT_EQ(leader.advance(1 * seconds, with_stopping_nodes({3})).apply_all_proposals(),
            "replace ");
  EXPECT_THAT(leader.config().members(), ElementsAreArray(ids({1, 2, 4})));
  EXPECT_THAT(leader.config().learners(), ElementsAreArray(ids({3})));
  EXPECT_EQ(leader.config().eviction_times_ms().size(), 1U);
}

TEST(a_stopping_member, gets_a_successor_that_has_only_just_registered) {
  const auto cluster = with_handovers(written_cluster{}.members({1, 2, 3}).outsiders({4}));
  observing_leader leader{cluster.config()};
  EXPECT_FALSE(leader.advance(1 * seconds).next_proposal());
  expect_proposal(leader.advance(1 * seconds, with_stopping_nodes({3})).next_proposal(),
                  lifecycle_event::admit, {4});
}

TEST(a_stopping_member, gets_the_place_of_a_stopping_learner_for_its_successor) {
  const auto cluster = with_handovers(three_members_and_a_spare().outsiders({5}));
  observing_leader leader{cluster.config()};
  EXPECT_FALSE(leader.advance(20 * seconds, with_stopping_nodes({4})).next_proposal());
  expect_proposal(leader.advance(1 * seconds, with_stopping_nodes({3, 4})).next_proposal(),
                  lifecycle_event::give_up, {4});
}

TEST(a_stopping_member, passes_over_nodes_with_a_full_disk) {
  auto seen = with_stopping_nodes({3});
  seen.full_disks = {4, 5};
  observing_leader blocked{with_handovers(three_members_and_a_spare().outsiders({5, 6})).config()};
  expect_proposal(blocked.advance(1 * seconds, seen).next_proposal(), lifecycle_event::give_up,
                  {4});
  observing_leader leader{
    with_handovers(written_cluster{}.members({1, 2, 3}).outsiders({4, 5, 6})).config()};
  expect_proposal(leader.advance(1 * seconds, seen).next_proposal(), lifecycle_event::admit, {6});
}

TEST(a_stopping_member, yields_before_a_stopping_leader) {
  observing_leader leader{with_handovers(three_members_and_a_spare()).config()};
  expect_proposal(leader.advance(1 * seconds, with_stopping_nodes({1, 3})).next_proposal(),
                  lifecycle_event::replace, {3}, {4});
}

TEST(a_stopping_member, waits_while_a_node_can_take_its_vote) {
  const auto cluster = with_handovers(three_members_and_a_spare().outsiders({5}).parked({6}));
  const auto reply = answer_to_stop(cluster, 3, {});
  EXPECT_FALSE(reply.may_stop);
  EXPECT_EQ(reply.successors, ids({4, 5}));
  EXPECT_TRUE(answer_to_stop(cluster, 4, {}).may_stop) << "A learner has no vote.";
  EXPECT_TRUE(answer_to_stop(cluster, 3, with_stopping_nodes({4, 5})).may_stop);
}

TEST(a_stopping_member, waits_for_no_worker_and_no_node_without_a_disk) {
  auto cluster = with_handovers(three_members_and_a_spare().outsiders({5}));
  cluster.row(4).versions.kind = node_kind::in_memory;
  cluster.row(5).versions.kind = node_kind::worker;
  EXPECT_TRUE(answer_to_stop(cluster, 3, {}).may_stop);
}

TEST(a_stopping_member, waits_for_a_dead_node_only_if_that_failed_during_the_handover) {
  const auto cluster = with_handovers(three_members_and_a_spare());
  EXPECT_TRUE(answer_to_stop(cluster, 3, with_dead_nodes({4})).may_stop);
  EXPECT_EQ(answer_to_stop(cluster, 3, with_dead_nodes({4}), ids({4})).successors, ids({4}));
}

TEST(a_stopping_member, does_not_wait_for_a_dead_outsider) {
  const auto cluster = with_handovers(written_cluster{}.members({1, 2, 3}).outsiders({4}));
  EXPECT_TRUE(answer_to_stop(cluster, 3, with_dead_nodes({4}), ids({4})).may_stop);
}

TEST(a_stopping_member, waits_until_a_new_leader_has_heard_from_the_other_nodes) {
  auto seen = with_dead_nodes({4});
  seen.for_ms = 1 * seconds;
  const auto answer = answer_to_stop(with_handovers(three_members_and_a_spare()), 3, seen);
  EXPECT_FALSE(answer.may_stop);
  EXPECT_THAT(answer.successors, IsEmpty());
}

TEST(a_stopping_member, waits_for_the_end_of_its_joint_change) {
  const auto cluster = with_handovers(
    written_cluster{}.members({1, 2, 4}).learners({3}).outgoing({1, 2, 3}));
  const auto reply = answer_to_stop(cluster, 3, {});
  EXPECT_FALSE(reply.may_stop);
  EXPECT_EQ(reply.successors, ids({4}));
}

TEST(a_stopping_member, keeps_its_vote_if_an_operator_has_stopped_automation) {
  std::vector<written_cluster> clusters(5, with_handovers(three_members_and_a_spare()));
  clusters[0].paused(1'000'000);
  clusters[1].policy().replace_after_ms = 0;
  clusters[2].policy().eviction_budget = 0;
  clusters[3].policy().warm_spares = 0;
  clusters[4].feature_level(handover_feature_level - 1);
  for (const auto& cluster : clusters) {
    EXPECT_TRUE(answer_to_stop(cluster, 3, {}).may_stop);
    EXPECT_FALSE(observing_leader{cluster.config()}
                   .advance(60 * seconds, with_stopping_nodes({3}))
                   .next_proposal());
  }
}

TEST(a_crashed_member, keeps_its_vote_until_replace_after) {
  observing_leader leader{with_handovers(three_members_and_a_spare()).config()};
  EXPECT_FALSE(leader.advance(290 * seconds, with_dead_nodes({3})).next_proposal());
  const auto proposed = leader.advance(20 * seconds, with_dead_nodes({3})).next_proposal();
  expect_proposal(proposed, lifecycle_event::replace, {3}, {4});
  EXPECT_FALSE(proposed->keeps_log);
}

} // namespace
} // namespace quorate::membership
