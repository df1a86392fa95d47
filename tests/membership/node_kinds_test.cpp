// How the policy treats in-memory nodes and workers.
#include "runtime/membership/node_kinds.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/membership/policy.hpp"
#include "tests/membership/observing_leader.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <initializer_list>

namespace quorate::membership {
namespace {

using namespace situations;

nodes_config make_config_with_node_kind(written_cluster cluster, node_kind kind,
                                        std::initializer_list<std::uint32_t> nodes) {
  for (const auto node : nodes)
    cluster.row(node).versions.kind = kind;
  return cluster.config();
}

TEST(an_in_memory_learner, replaces_an_in_memory_voter_but_no_durable_one) {
  observing_leader leader{
    make_config_with_node_kind(three_members_and_a_spare(), node_kind::in_memory, {3, 4})};
  EXPECT_FALSE(leader.advance(600 * seconds, with_dead_nodes({2})).next_proposal());
  expect_proposal(leader.advance(600 * seconds, with_dead_nodes({3})).next_proposal(),
                  lifecycle_event::replace, {3}, {4});
}

TEST(an_in_memory_learner, fills_a_vacancy_only_without_a_durable_majority) {
  observing_leader one_disk{make_config_with_node_kind(
    written_cluster{}.members({1}).learners({2, 3}), node_kind::in_memory, {2, 3})};
  expect_proposal(one_disk.advance(1 * seconds).next_proposal(), lifecycle_event::promote, {2, 3});
  observing_leader two_disks{make_config_with_node_kind(
    written_cluster{}.members({1, 2}).learners({3}), node_kind::in_memory, {3})};
  EXPECT_FALSE(two_disks.advance(60 * seconds).next_proposal());
}

TEST(an_in_memory_learner, makes_room_for_a_durable_spare) {
  observing_leader leader{make_config_with_node_kind(
    three_members_and_a_spare().target(3, 1).outsiders({5, 6}), node_kind::in_memory, {4, 5})};
  expect_proposal(leader.advance(60 * seconds).next_proposal(), lifecycle_event::give_up, {4});
  EXPECT_EQ(leader.apply_all_proposals(), "give_up admit ");
  EXPECT_EQ(leader.config().position_of(node_id{6}), position::auto_join_learner);
}

TEST(in_memory_voters, are_released_before_durable_ones) {
  observing_leader leader{make_config_with_node_kind(
    written_cluster{}.members({1, 2, 3, 4, 5}).target(3), node_kind::in_memory, {2, 3})};
  expect_proposal(leader.advance(60 * seconds, with_dead_nodes({5})).next_proposal(),
                  lifecycle_event::release, {3, 2});
}

TEST(a_worker, is_never_admitted_and_is_removed_soon_after_it_stops) {
  observing_leader leader{make_config_with_node_kind(written_cluster{}.members({1}).outsiders({2}),
                                                     node_kind::worker, {2})};
  EXPECT_FALSE(leader.advance(600 * seconds).next_proposal());
  EXPECT_FALSE(leader.advance(5 * seconds, with_dead_nodes({2})).next_proposal());
  expect_proposal(leader.advance(6 * seconds, with_dead_nodes({2})).next_proposal(),
                  lifecycle_event::remove, {2});
  EXPECT_EQ(leader.apply_all_proposals(), "remove ");
}

TEST(a_node_kind, is_encoded_in_the_released_format) {
  node_versions versions{1, 1, 6, 6};
  EXPECT_EQ(base::encode(versions), "\x01\x01\x06\x06");
  for (const auto kind : {node_kind::in_memory, node_kind::worker}) {
    versions.kind = kind;
    EXPECT_EQ(base::decode<node_versions>(base::encode(versions)).value(), versions);
  }
}

} // namespace
} // namespace quorate::membership
