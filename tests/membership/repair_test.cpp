// Repair has priority over optimization, and routine operations invalidate no disk.
#include "runtime/membership/repair.hpp"

#include "runtime/membership/node_kinds.hpp"
#include "tests/membership/observing_leader.hpp"
#include "tests/membership/stand_in_driver.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace quorate::membership {
namespace {

using namespace situations;
using testing::HasSubstr;

written_cluster with_lost_voter(written_cluster cluster) {
  cluster.row(3).lost = true;
  return cluster;
}

stand_in_driver settled_leader(const written_cluster& cluster, const sight& what = {}) {
  stand_in_driver driver{cluster.config()};
  driver.lead(1);
  driver.hear(40, what);
  return driver;
}

TEST(a_lost_voter, is_replaced_by_a_new_leader_although_the_budget_is_spent) {
  observing_leader leader{with_lost_voter(three_members_and_a_spare()).evicted_one().config()};
  EXPECT_EQ(leader.advance(1 * seconds, with_dead_nodes({3})).apply_all_proposals(), "replace ");
  EXPECT_EQ(leader.config().eviction_times_ms().size(), 1U);
}

TEST(a_lost_voter, is_replaced_before_a_dead_voter) {
  const auto cluster = with_lost_voter(
    written_cluster{}.members({1, 2, 3, 4, 5}).learners({6}).target(5));
  expect_proposal(observing_leader{cluster.config()}
                    .advance(600 * seconds, with_dead_nodes({2, 3}))
                    .next_proposal(),
                  lifecycle_event::replace, {3}, {6});
}

TEST(a_lost_voter, leaves_its_place_to_a_learner_without_warm_spares) {
  const auto cluster = written_cluster{}.members({1, 2, 3}).outsiders({4}).target(3, 0);
  expect_proposal(observing_leader{with_lost_voter(cluster).config()}
                    .advance(60 * seconds, with_dead_nodes({3}))
                    .next_proposal(),
                  lifecycle_event::admit, {4});
}

TEST(a_lost_voter, stays_if_automatic_replacement_is_off) {
  auto cluster = with_lost_voter(three_members_and_a_spare());
  cluster.policy().eviction_budget = 0;
  EXPECT_FALSE(
    observing_leader{cluster.config()}.advance(60 * seconds, with_dead_nodes({3})).next_proposal());
}

TEST(rebalancing, leaves_the_budget_to_the_first_failure) {
  auto driver = settled_leader(three_members_and_a_spare().zones("aabc"));
  driver.live_on(30);
  ASSERT_EQ(driver.config().members().count(node_id{4}), 1U);
  driver.live_on(310, with_dead_nodes({3}));
  EXPECT_EQ(driver.config().members().count(node_id{3}), 0U);
}

TEST(rebalancing, moves_a_replacement_to_the_right_zone_without_waiting_for_the_budget) {
  auto driver = settled_leader(three_members_and_a_spare().outsiders({5}).zones("abcac"));
  driver.live_on(320, with_dead_nodes({3}));
  EXPECT_THAT(driver.config().members(), testing::ElementsAreArray(ids({1, 2, 5})));
}

TEST(a_dead_spare, gives_up_its_place_at_once_if_a_vote_is_missing) {
  observing_leader leader{three_members_and_a_spare().outsiders({5}).config()};
  EXPECT_FALSE(leader.advance(20 * seconds, with_dead_nodes({4})).next_proposal());
  expect_proposal(leader.advance(4 * seconds, with_dead_nodes({3, 4})).next_proposal(),
                  lifecycle_event::give_up, {4});
}

TEST(a_dead_spare, gives_up_its_place_after_replace_after_if_a_node_waits) {
  auto cluster = three_members_and_a_spare();
  cluster.policy().replace_after_ms = 15 * seconds;
  const auto proposal = [&] {
    return observing_leader{cluster.config()}
      .advance(20 * seconds, with_dead_nodes({4}))
      .next_proposal();
  };
  EXPECT_FALSE(proposal());
  cluster.outsiders({5});
  expect_proposal(proposal(), lifecycle_event::give_up, {4});
}

TEST(a_replacement_by_a_waiting_node, displaces_the_spare_and_succeeds_after_the_catch_up) {
  for (const std::uint32_t spares : {0U, 1U}) {
    auto cluster = written_cluster{}.members({1, 2, 3}).outsiders({5}).target(3, spares);
    if (spares != 0)
      cluster.learners({4});
    auto driver = settled_leader(cluster);
    const replace_intent wanted{node_id{3}, node_id{5}};
    const op_id op{1, 1};
    const auto first = driver.ask(wanted, op);
    driver.apply_all();
    EXPECT_EQ(driver.answer_to(first)->refusal.code, errc::not_caught_up);
    EXPECT_THAT(driver.config().learners(), testing::ElementsAreArray(ids({5})));
    driver.live_on(1);
    const auto second = driver.ask(wanted, op);
    driver.apply_all();
    EXPECT_TRUE(driver.answer_to(second)->changed);
    EXPECT_THAT(driver.config().members(), testing::ElementsAreArray(ids({1, 2, 5})));
    driver.live_on(15);
    EXPECT_EQ(driver.config().learners().size(), spares);
  }
}

TEST(a_replacement_by_a_waiting_node, keeps_its_learner_against_a_better_zone) {
  auto driver = settled_leader(three_members_and_a_spare().outsiders({5}).zones("aabcb"),
                               with_lagging_nodes({4}));
  driver.ask(replace_intent{node_id{3}, node_id{5}});
  driver.apply_all();
  driver.live_on(30, with_lagging_nodes({5}));
  EXPECT_THAT(driver.config().learners(), testing::ElementsAreArray(ids({5})));
}

TEST(a_replacement_by_a_waiting_node, changes_nothing_if_that_node_cannot_become_a_learner) {
  const auto refusal = [](const written_cluster& cluster, const sight& what = {}) {
    auto driver = settled_leader(cluster, what);
    const auto token = driver.ask(replace_intent{node_id{3}, node_id{5}});
    EXPECT_FALSE(driver.proposed());
    return driver.answer_to(token)->refusal.code;
  };
  auto cluster = three_members_and_a_spare().outsiders({5}).feature_level(feature_level_min);
  EXPECT_EQ(refusal(cluster, with_dead_nodes({5})), errc::not_caught_up);
  cluster.row(5).versions.kind = node_kind::worker;
  EXPECT_EQ(refusal(cluster), errc::is_worker);
}

TEST(a_departed_row, expires_after_the_feature_level_has_risen) {
  const auto proposal = [](std::uint16_t cluster_level, std::uint16_t row_level) {
    auto cluster = written_cluster{}.members({1, 2, 3}).outsiders({4}).feature_level(cluster_level);
    cluster.row(4).versions.feature_level = row_level;
    cluster.row(4).versions.kind = node_kind::worker;
    return observing_leader{cluster.config()}
      .advance(20 * seconds, with_dead_nodes({4}))
      .next_proposal();
  };
  expect_proposal(proposal(6, 4), lifecycle_event::remove, {4});
  EXPECT_FALSE(proposal(6, 3)) << "such a build would halt instead of rejoining";
  EXPECT_FALSE(proposal(5, 4)) << "members of 0.4.0 would refuse the entry";
}

register_request request_on_empty_disk(std::uint32_t node, node_kind kind) {
  auto request = request_of(node);
  request.storage = disk(100 + node);
  request.address = "elsewhere";
  request.versions = this_build;
  request.versions.kind = kind;
  return request;
}

TEST(a_node_of_another_kind, never_takes_the_name_of_a_stopped_server) {
  for (const auto kind : {node_kind::worker, node_kind::in_memory})
    for (const std::uint32_t server : {3U, 4U, 5U}) {
      auto driver = settled_leader(three_members_and_a_spare().outsiders({5}),
                                   with_dead_nodes({server}));
      driver.ask_to_register(request_on_empty_disk(server, kind));
      ASSERT_FALSE(driver.registered().empty());
      const auto& refusal = driver.registered().back().reply.refusal;
      EXPECT_EQ(refusal.code, errc::name_taken);
      EXPECT_THAT(refusal.message, HasSubstr("kind is " + std::string{to_string(kind)}));
    }
}

TEST(a_node_of_another_kind, takes_a_name_only_if_no_replica_or_disk_is_lost) {
  auto cluster = three_members_and_a_spare().outsiders({5});
  auto& voter = cluster.row(3);
  const auto may_take = [](const node_record& holder, node_kind kind, bool has_shut_down) {
    return kind_may_take_name(holder, request_on_empty_disk(3, kind), has_shut_down);
  };
  voter.versions.kind = cluster.row(5).versions.kind = node_kind::in_memory;
  EXPECT_TRUE(may_take(cluster.row(5), node_kind::worker, false));
  EXPECT_FALSE(may_take(voter, node_kind::worker, true));
  EXPECT_FALSE(may_take(voter, node_kind::durable, false));
  EXPECT_TRUE(may_take(voter, node_kind::durable, true));
  voter.versions = {1, 1, 4, 4}; // Release 0.3.0 reports no kind.
  EXPECT_TRUE(may_take(voter, node_kind::in_memory, false));
  EXPECT_FALSE(may_take(voter, node_kind::worker, false));
}

TEST(a_graceful_shutdown, frees_the_name_of_a_worker_at_once_but_not_that_of_a_server) {
  for (const auto kind : {node_kind::worker, node_kind::durable}) {
    auto cluster = three_members_and_a_spare().outsiders({5});
    cluster.row(5).versions.kind = kind;
    auto driver = settled_leader(cluster);
    nodes_seen notice;
    notice.gone = notice.parting = ids({5});
    driver.report(notice);
    driver.ask_to_register(request_on_empty_disk(5, kind));
    EXPECT_EQ(driver.proposed(), kind == node_kind::worker);
  }
}

} // namespace
} // namespace quorate::membership
