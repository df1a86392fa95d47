// How the policy spreads voters over zones.
#include "runtime/membership/answers/explain.hpp"
#include "runtime/membership/answers/replies.hpp"
#include "runtime/membership/intents.hpp"
#include "tests/membership/observing_leader.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

namespace quorate::membership {
namespace {

using namespace situations;

std::string zones_of_voters(const nodes_config& config) {
  std::string letters;
  for (const auto id : config.members())
    letters += config.labels_of(id).zone;
  std::sort(letters.begin(), letters.end());
  return letters;
}

std::optional<proposal> proposal_after_ten_minutes(const written_cluster& cluster,
                                                   const sight& reported = {}) {
  return observing_leader{cluster.config()}.advance(600 * seconds, reported).next_proposal();
}

TEST(zones, each_get_a_voter_when_a_cluster_grows) {
  observing_leader leader{
    written_cluster{}.members({1}).outsiders({2, 3, 4, 5, 6}).zones("aabbcc").config()};
  EXPECT_THAT(leader.advance(60 * seconds).apply_all_proposals(),
              testing::Not(testing::HasSubstr("replace")));
  EXPECT_EQ(zones_of_voters(leader.config()), "abc");
}

TEST(zones, differ_within_a_promoted_pair) {
  expect_proposal(
    proposal_after_ten_minutes(written_cluster{}.members({1}).learners({2, 3, 4}).zones("abbc")),
    lifecycle_event::promote, {2, 4});
}

TEST(zones, each_keep_a_voter_when_a_cluster_shrinks) {
  expect_proposal(
    proposal_after_ten_minutes(written_cluster{}.members({1, 2, 3, 4, 5}).target(3).zones("aabbc")),
    lifecycle_event::release, {4, 2});
}

TEST(zones, choose_the_successor_of_a_dead_or_removed_voter) {
  const auto cluster = three_members_and_a_spare().learners({5}).target(3, 2).zones("abcac");
  expect_proposal(proposal_after_ten_minutes(cluster, with_dead_nodes({3})),
                  lifecycle_event::replace, {3}, {5});
  const auto config = cluster.config();
  EXPECT_EQ(
    to_proposal({{}, {}, remove_intent{node_id{3}}}, config, see(config)).replacement_learners,
    ids({5}));
}

TEST(zones, never_prevent_a_replacement) {
  expect_proposal(
    proposal_after_ten_minutes(three_members_and_a_spare().zones("abca"), with_dead_nodes({3})),
    lifecycle_event::replace, {3}, {4});
}

TEST(a_crowded_zone, has_a_follower_replaced_and_the_change_is_explained) {
  const auto config = three_members_and_a_spare().zones("aabc").config();
  observing_leader leader{config, 2};
  expect_proposal(leader.advance(60 * seconds).next_proposal(), lifecycle_event::replace, {1}, {4});
  for (const auto id : ids({2, 4}))
    EXPECT_THAT(explain(config, see(config), id, {})->summary,
                testing::HasSubstr("replace is what"));
}

TEST(a_crowded_zone, is_rebalanced_only_if_that_is_safe_and_useful) {
  for (const auto* letters : {"abcd", "aabb", "aaba", "aab-", "aa-c"})
    EXPECT_FALSE(proposal_after_ten_minutes(three_members_and_a_spare().zones(letters))) << letters;
  auto cluster = three_members_and_a_spare().zones("aabc");
  EXPECT_FALSE(
    observing_leader{cluster.config()}.advance(60 * seconds, with_dead_nodes({3})).next_proposal());
  auto in_memory = cluster;
  in_memory.row(4).versions.kind = node_kind::in_memory;
  EXPECT_FALSE(proposal_after_ten_minutes(in_memory));
}

TEST(a_crowded_zone, displaces_no_spare_for_a_node_that_keeps_failing) {
  auto cluster = three_members_and_a_spare().outsiders({5}).zones("aabbc");
  expect_proposal(proposal_after_ten_minutes(cluster), lifecycle_event::give_up, {4});
  cluster.row(5).give_ups = 3;
  EXPECT_FALSE(proposal_after_ten_minutes(cluster));
}

TEST(zones, settle_at_one_voter_each_from_any_placement) {
  std::string letters = "aaabbc";
  do {
    auto cluster = three_members_and_a_spare().outsiders({5, 6}).zones(letters);
    cluster.policy().eviction_budget = 100;
    observing_leader leader{cluster.config()};
    leader.advance(60 * seconds).apply_all_proposals();
    EXPECT_EQ(zones_of_voters(leader.config()), "abc") << letters;
  } while (std::next_permutation(letters.begin(), letters.end()));
}

TEST(critical_zones, are_those_whose_failure_loses_the_quorum) {
  const auto critical = [](const char* letters, numbers down) {
    const auto config = three_members_and_a_spare().zones(letters).config();
    return critical_zones(make_nodes_page(config, see(config), {})->nodes, ids(down));
  };
  using names = std::vector<std::string>;
  EXPECT_EQ(critical("abc-", {}), names{});
  EXPECT_EQ(critical("aabc", {}), names{"a"});
  EXPECT_EQ(critical("abcd", {2}), (names{"a", "c"}));
  EXPECT_EQ(critical("ab-c", {}), std::nullopt);
}

} // namespace
} // namespace quorate::membership
