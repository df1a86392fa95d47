#include "runtime/membership/policy.hpp"

#include "runtime/membership/answers/replies.hpp"
#include "runtime/membership/feature_levels.hpp"
#include "tests/membership/observing_leader.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace quorate::membership {

namespace {

using namespace situations;
using e = lifecycle_event;

} // namespace

// -- growth ---------------------------------------------------------------------------------------

TEST(policy, grows_from_one_to_three_members_in_one_joint_change) {
  observing_leader leader{written_cluster{}.members({1}).learners({2, 3}).config()};
  const auto want = leader.advance(1 * seconds).next_proposal();
  ASSERT_TRUE(want);
  EXPECT_EQ(want->event, e::promote);
  EXPECT_EQ(want->target_nodes.size(), 2U);
  EXPECT_EQ(leader.apply_all_proposals(), "promote ");
  EXPECT_EQ(leader.config().members().size(), 3U);
}

TEST(policy, lets_a_lone_candidate_wait_for_a_second_and_then_go_alone) {
  observing_leader leader{written_cluster{}.members({1}).learners({2, 3}).config()};
  leader.advance(5 * seconds, with_lagging_nodes({3}));
  EXPECT_FALSE(leader.next_proposal());
  leader.advance(1 * seconds, with_lagging_nodes({3}));
  expect_proposal(leader.next_proposal(), e::promote, {2});
}

TEST(policy, promotes_both_if_the_second_is_ready_while_the_first_waits) {
  observing_leader leader{written_cluster{}.members({1}).learners({2, 3}).config()};
  leader.advance(4 * seconds, with_lagging_nodes({3})).advance(1 * seconds);
  expect_proposal(leader.next_proposal(), e::promote, {2, 3}); // The one that has waited comes
                                                               // first.
}

TEST(policy, does_not_wait_where_one_more_makes_an_odd_count_or_reaches_the_target) {
  observing_leader odd{written_cluster{}.members({1, 2}).learners({3}).config()};
  expect_proposal(odd.advance(1 * seconds).next_proposal(), e::promote, {3});
  auto even = three_members_and_a_spare().target(4);
  even.policy().allow_even = true;
  observing_leader full{even.config()};
  expect_proposal(full.advance(1 * seconds).next_proposal(), e::promote, {4});
}

TEST(policy, promotes_nobody_beyond_the_target) {
  observing_leader leader{three_members_and_a_spare().config()};
  EXPECT_FALSE(leader.advance(400 * seconds).next_proposal());
}

TEST(policy, reaches_target_and_warm_spares_by_itself_and_rests) {
  observing_leader leader{
    written_cluster{}.members({1}).outsiders({2, 3, 4, 5, 6, 7, 8}).target(5, 1).config()};
  leader.advance(20 * seconds).apply_all_proposals();
  EXPECT_EQ(leader.config().members().size(), 5U);
  EXPECT_EQ(leader.config().learners().size(), 1U);
  EXPECT_FALSE(leader.advance(400 * seconds).next_proposal());
}

// -- admission ------------------------------------------------------------------------------------

TEST(policy, admits_as_many_warm_spares_as_wanted) {
  for (std::uint32_t spares : {0U, 1U, 2U}) {
    observing_leader leader{
      written_cluster{}.members({1, 2, 3}).outsiders({4, 5, 6, 7}).target(3, spares).config()};
    leader.advance(20 * seconds).apply_all_proposals();
    EXPECT_EQ(leader.config().learners().size(), spares);
  }
}

TEST(policy, admits_the_node_with_the_fewest_give_ups_and_then_the_lowest_id) {
  auto cluster = written_cluster{}.members({1, 2, 3}).outsiders({4, 5, 6});
  observing_leader equal{cluster.config()};
  expect_proposal(equal.advance(20 * seconds).next_proposal(), e::admit, {4});
  cluster.row(4).give_ups = 1;
  observing_leader one_given_up{cluster.config()};
  expect_proposal(one_given_up.advance(20 * seconds).next_proposal(), e::admit, {5});
}

TEST(policy, admits_a_node_once_it_was_healthy_for_long_enough) {
  const auto config = written_cluster{}.members({1, 2, 3}).outsiders({4}).config();
  observing_leader leader{config};
  EXPECT_FALSE(leader.advance(10 * seconds).next_proposal()); // First heard of after a second.
  expect_proposal(leader.advance(1 * seconds).next_proposal(), e::admit, {4});
  observing_leader flapping{config};
  flapping.advance(9 * seconds).advance(5 * seconds, with_dead_nodes({4})).advance(9 * seconds);
  EXPECT_FALSE(flapping.next_proposal()) << "a gap longer than the live window begins it anew";
}

TEST(policy, admits_no_node_that_does_not_know_its_own_record) {
  observing_leader leader{written_cluster{}.members({1, 2, 3}).outsiders({4}).config()};
  sight old;
  old.outdated = {4};
  EXPECT_FALSE(leader.advance(400 * seconds, old).next_proposal());
  expect_proposal(leader.advance(1 * seconds).next_proposal(), e::admit, {4}); // It was refreshed.
}

TEST(policy, admits_no_node_of_a_lower_feature_level) {
  auto cluster = written_cluster{}.members({1, 2, 3}).outsiders({4}).feature_level(
    this_build.feature_level);
  cluster.row(4).versions.feature_level = feature_level_min;
  observing_leader leader{cluster.config()};
  EXPECT_FALSE(leader.advance(400 * seconds).next_proposal());
}

TEST(policy, never_touches_a_parked_node) {
  auto cluster = written_cluster{}.members({1, 2, 3}).parked({4, 5}).outsiders({6}).target(9, 3);
  observing_leader leader{cluster.config()};
  const auto before = leader.config();
  leader.advance(400 * seconds).apply_all_proposals();
  leader.advance(400 * seconds, with_dead_nodes({3})).apply_all_proposals();
  for (auto id : ids({4, 5}))
    EXPECT_EQ(text_of(*leader.config().find(id)), text_of(*before.find(id)));
}

// -- giving up ------------------------------------------------------------------------------------

TEST(policy, gives_up_a_learner_that_is_unreachable_for_too_long) {
  observing_leader leader{three_members_and_a_spare().config()};
  leader.advance(299 * seconds, with_dead_nodes({4}));
  EXPECT_FALSE(leader.next_proposal());
  expect_proposal(leader.advance(1 * seconds, with_dead_nodes({4})).next_proposal(), e::give_up,
                  {4});
}

TEST(policy, gives_up_a_learner_that_is_behind_without_progress) {
  observing_leader leader{three_members_and_a_spare().config()};
  leader.advance(300 * seconds, with_lagging_nodes({4}));
  EXPECT_FALSE(leader.next_proposal());
  expect_proposal(leader.advance(1 * seconds, with_lagging_nodes({4})).next_proposal(), e::give_up,
                  {4});
}

TEST(policy, lets_another_node_have_its_turn_after_one_was_given_up) {
  observing_leader leader{three_members_and_a_spare().outsiders({5}).config()};
  leader.advance(302 * seconds, with_lagging_nodes({4}));
  EXPECT_EQ(leader.apply_all_proposals(), "give_up admit ");
  EXPECT_EQ(leader.config().find(node_id{4})->give_ups, 1U);
  EXPECT_EQ(leader.config().position_of(node_id{5}), position::auto_join_learner);
}

// -- nodes that are gone for good -----------------------------------------------------------------

/// As many as wanted, a spare, and others that wait.
written_cluster with_outsiders() {
  return written_cluster{}.members({1, 2, 3}).learners({4}).outsiders({5, 6, 7}).parked({8});
}

TEST(policy, removes_all_outsiders_together_that_were_silent_for_an_hour) {
  observing_leader leader{with_outsiders().config()};
  leader.advance(3'599 * seconds, with_dead_nodes({5, 7, 8}));
  EXPECT_FALSE(leader.next_proposal());
  expect_proposal(leader.advance(1 * seconds, with_dead_nodes({5, 7, 8})).next_proposal(),
                  e::remove, {5, 7});
  EXPECT_EQ(leader.apply_all_proposals(), "remove ");
  const auto& after = leader.config();
  EXPECT_EQ(after.rows().size(), 6U);
  EXPECT_EQ(after.position_of(node_id{5}), position::removed);
  EXPECT_EQ(after.position_of(node_id{8}), position::standby_outsider) << "an operator wants it";
}

TEST(policy, waits_for_an_outsider_for_longer_where_members_are_replaced_later) {
  for (const std::uint64_t replaced : {10 * seconds, 600 * seconds}) {
    auto cluster = with_outsiders();
    cluster.policy().replace_after_ms = replaced;
    observing_leader leader{cluster.config()};
    EXPECT_FALSE(leader.advance(12 * replaced - 1 * seconds, with_dead_nodes({5})).next_proposal())
      << replaced;
    expect_proposal(leader.advance(1 * seconds, with_dead_nodes({5})).next_proposal(), e::remove,
                    {5});
  }
}

TEST(policy, never_removes_members_and_learners_for_their_silence) {
  auto cluster = three_members_and_a_spare();
  cluster.policy().replace_after_ms = 0;
  cluster.policy().transition_timeout_ms = 90'000 * seconds;
  observing_leader leader{cluster.config()};
  EXPECT_FALSE(leader.advance(80'000 * seconds, with_dead_nodes({2, 3, 4})).next_proposal());
}

TEST(policy, removes_no_outsider_that_could_not_join_again_by_itself) {
  auto cluster = with_outsiders();
  cluster.row(5).versions.feature_level = 3;
  observing_leader leader{cluster.config()};
  EXPECT_FALSE(leader.advance(8'000 * seconds, with_dead_nodes({5})).next_proposal());
}

TEST(policy, counts_the_silence_of_an_outsider_from_its_last_word) {
  observing_leader leader{with_outsiders().config()};
  leader.advance(3'000 * seconds, with_dead_nodes({5})).advance(1 * seconds);
  EXPECT_FALSE(leader.advance(3'000 * seconds, with_dead_nodes({5})).next_proposal());
}

TEST(an_outsider, that_was_forgotten_is_let_in_again_and_one_that_was_removed_is_not) {
  auto config = with_outsiders().config();
  const auto remove = [&](initiator by, std::uint32_t node) {
    sight what = with_dead_nodes({5, 6});
    what.for_ms = 4'000 * seconds;
    auto planned = make_plan(config, wanted(e::remove, by, {node}), see(config, what));
    ASSERT_TRUE(planned) << to_string(planned.error());
    ASSERT_TRUE(config.apply(planned->change));
  };
  remove(initiator::policy, 5);
  remove(initiator::operator_, 6);
  join_request asks;
  asks.cluster = home;
  asks.versions = this_build;
  const auto answer = [&](std::uint32_t node) {
    asks.from = {node_id{node}, disk(node)};
    return make_join_reply(config, asks, node_id{1}).refusal.code;
  };
  EXPECT_EQ(answer(5), errc::node_forgotten);
  EXPECT_EQ(answer(6), errc::node_removed);
  EXPECT_EQ(answer(20), errc::unknown_node);
}

} // namespace quorate::membership
