// Tests how the policy replaces failed members and demotes surplus members.
#include "runtime/membership/policy.hpp"
#include "tests/membership/observing_leader.hpp"

#include <gtest/gtest.h>

#include <cstdint>

namespace quorate::membership {

namespace {

using namespace situations;
using e = lifecycle_event;

} // namespace

// -- replacement ----------------------------------------------------------------------------------

TEST(policy, replaces_a_member_that_was_silent_for_long_enough) {
  observing_leader leader{three_members_and_a_spare().config()};
  leader.advance(299 * seconds, with_dead_nodes({3}));
  EXPECT_FALSE(leader.next_proposal());
  const auto proposed = leader.advance(1 * seconds, with_dead_nodes({3})).next_proposal();
  expect_proposal(proposed, e::replace, {3}, {4});
  EXPECT_EQ(proposed->replaced_member_state, replaced_fate::auto_join); // The node may return as a
                                                                        // spare.
}

TEST(policy, replaces_nobody_without_a_learner_that_is_caught_up) {
  observing_leader alone{written_cluster{}.members({1, 2, 3}).config()};
  EXPECT_FALSE(alone.advance(900 * seconds, with_dead_nodes({3})).next_proposal());
  observing_leader behind{three_members_and_a_spare().config()};
  sight reported = with_dead_nodes({3});
  reported.behind = {4};
  behind.advance(299 * seconds, reported);
  EXPECT_FALSE(behind.next_proposal());
}

TEST(policy, replaces_nobody_before_the_leader_has_settled) {
  auto cluster = three_members_and_a_spare();
  cluster.policy().replace_after_ms = 10 * seconds;
  observing_leader leader{cluster.config()};
  EXPECT_FALSE(leader.advance(29 * seconds, with_dead_nodes({3})).next_proposal());
  expect_proposal(leader.advance(1 * seconds, with_dead_nodes({3})).next_proposal(), e::replace,
                  {3}, {4});
}

TEST(policy, removes_the_row_of_a_replaced_member_with_a_lost_disk) {
  auto cluster = three_members_and_a_spare();
  cluster.row(3).lost = true;
  const auto config = cluster.config();
  const auto seen = see(config, with_dead_nodes({3}));
  auto after = config;
  const auto planned = make_plan(config, next_transition(config, seen).value(), seen);
  ASSERT_TRUE(planned);
  ASSERT_TRUE(after.apply(planned->change));
  ASSERT_TRUE(after.apply(make_leave_joint_delta(after)));
  EXPECT_EQ(after.position_of(node_id{3}), position::removed);
  EXPECT_EQ(after.tombstones().back().why, "its disk is lost");
  EXPECT_EQ(after.members().size(), 3U);
}

TEST(policy, restarts_the_replacement_timeout_with_each_leader) {
  const auto config = three_members_and_a_spare().config();
  observing_leader first{config, 1};
  expect_proposal(first.advance(300 * seconds, with_dead_nodes({3})).next_proposal(), e::replace,
                  {3}, {4});
  observing_leader second{config, 2};
  EXPECT_FALSE(second.advance(299 * seconds, with_dead_nodes({3})).next_proposal());
}

TEST(policy, replaces_no_more_than_its_budget) {
  observing_leader spent{three_members_and_a_spare().evicted_one().config()};
  EXPECT_FALSE(spent.advance(400 * seconds, with_dead_nodes({3})).next_proposal());
  auto generous = three_members_and_a_spare().evicted_one();
  generous.policy().eviction_budget = 2;
  observing_leader leader{generous.config()};
  expect_proposal(leader.advance(400 * seconds, with_dead_nodes({3})).next_proposal(), e::replace,
                  {3}, {4});
}

// Regression test: the eviction window must advance even if no entry is applied, or an idle cluster
// never replaces a second member.
TEST(policy, restores_the_eviction_budget_in_an_idle_cluster) {
  observing_leader leader{three_members_and_a_spare().evicted_one().config()};
  leader.advance(700 * seconds, with_dead_nodes({3})); // The window is 600 s.
  expect_proposal(leader.next_proposal(), e::replace, {3}, {4});
}

TEST(policy, replaces_no_member_if_replacement_is_off) {
  auto cluster = three_members_and_a_spare();
  cluster.policy().replace_after_ms = 0;
  observing_leader leader{cluster.config()};
  EXPECT_FALSE(leader.advance(900 * seconds, with_dead_nodes({3})).next_proposal());
}

TEST(policy, replaces_a_member_with_a_lost_disk_without_waiting) {
  auto cluster = three_members_and_a_spare();
  cluster.row(3).lost = true;
  observing_leader leader{cluster.config()};
  expect_proposal(leader.advance(1 * seconds, with_dead_nodes({3})).next_proposal(), e::replace,
                  {3}, {4});
}

TEST(policy, never_has_fewer_members_than_before_a_replacement) {
  observing_leader leader{three_members_and_a_spare().config()};
  leader.advance(300 * seconds, with_dead_nodes({3}));
  const auto proposed = leader.next_proposal();
  ASSERT_TRUE(proposed);
  auto config = leader.config();
  const auto seen = see(config, with_dead_nodes({3}));
  ASSERT_TRUE(config.apply(make_plan(config, *proposed, seen).value().change));
  EXPECT_EQ(config.members().size(), 3U);
  EXPECT_EQ(config.position_of(node_id{3}), position::auto_join_leaving);
}

// -- release --------------------------------------------------------------------------------------

TEST(policy, releases_dead_members_first_then_the_highest_id_and_never_the_leader) {
  const auto config = written_cluster{}.members({1, 2, 3, 4, 5}).target(3).config();
  observing_leader all_live{config, 1};
  expect_proposal(all_live.advance(1 * seconds).next_proposal(), e::release, {5, 4});
  observing_leader one_dead{config, 1};
  expect_proposal(one_dead.advance(1 * seconds, with_dead_nodes({2})).next_proposal(), e::release,
                  {2, 5});
  observing_leader high_leader{config, 5};
  expect_proposal(high_leader.advance(1 * seconds).next_proposal(), e::release, {4, 3});
}

TEST(policy, releases_two_at_once_where_that_skips_an_even_count) {
  observing_leader leader{written_cluster{}.members({1, 2, 3, 4, 5}).target(3, 0).config()};
  EXPECT_EQ(leader.advance(1 * seconds).apply_all_proposals(), "release ");
  EXPECT_EQ(leader.config().members().size(), 3U);
  observing_leader one_too_many{written_cluster{}.members({1, 2, 3, 4}).target(3).config()};
  expect_proposal(one_too_many.advance(1 * seconds).next_proposal(), e::release, {4});
}

TEST(policy, releases_all_members_but_the_leader_for_a_target_of_one) {
  observing_leader leader{written_cluster{}.members({1, 2, 3}).target(1, 0).config()};
  EXPECT_EQ(leader.advance(1 * seconds).apply_all_proposals(), "release ");
  EXPECT_EQ(leader.config().members().size(), 1U);
  EXPECT_EQ(leader.config().position_of(node_id{1}), position::member_voter);
}

} // namespace quorate::membership
