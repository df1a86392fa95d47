// Tests the state that a node keeps while it is the leader.
#include "runtime/driver/leadership.hpp"

#include "tests/membership/situations.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace quorate::driver {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr std::uint64_t elected_at_ms = 1'000;
constexpr std::uint64_t silence_threshold_ms = 3'000;

membership::outsider_seen make_outsider_heartbeat(std::uint32_t id) {
  membership::outsider_seen out;
  out.id = node_id{id};
  return out;
}

class an_established_leader : public testing::Test {
public:
  an_established_leader() {
    leader_state.establish(500, elected_at_ms);
  }

  leadership leader_state{term{3}, 500, elected_at_ms};
};

TEST(an_election, begins_a_leadership_that_is_not_established_yet) {
  leadership subject{term{3}, 500, elected_at_ms};
  EXPECT_EQ(subject.elected_term(), term{3});
  EXPECT_FALSE(subject.established());
  subject.establish(500, elected_at_ms + 10);
  EXPECT_TRUE(subject.established());
}

TEST_F(an_established_leader, continues_log_time_from_the_last_applied_timestamp) {
  EXPECT_EQ(leader_state.log_time_ms(500, elected_at_ms + 20), 520U);
  EXPECT_EQ(leader_state.log_time_ms(900, elected_at_ms + 20), 900U) << "it never falls";
}

TEST_F(an_established_leader, limits_early_reports_per_tick) {
  EXPECT_FALSE(leader_state.consume_early_report_request()) << "there are none";
  for (int i = 0; i < 4; ++i) {
    leader_state.request_early_controller_report();
    EXPECT_TRUE(leader_state.consume_early_report_request());
    EXPECT_FALSE(leader_state.consume_early_report_request()) << "they were told";
  }
  leader_state.request_early_controller_report();
  EXPECT_FALSE(leader_state.consume_early_report_request());
  leader_state.tick();
  leader_state.request_early_controller_report();
  EXPECT_TRUE(leader_state.consume_early_report_request());
}

TEST_F(an_established_leader, remembers_the_caught_up_replicas_of_the_last_report) {
  EXPECT_FALSE(leader_state.was_reported_caught_up(node_id{4}))
    << "no earlier leadership's observation counts";
  leader_state.record_controller_report({node_id{4}}, elected_at_ms + 100);
  EXPECT_TRUE(leader_state.was_reported_caught_up(node_id{4}));
  leader_state.record_controller_report({}, elected_at_ms + 200);
  EXPECT_FALSE(leader_state.was_reported_caught_up(node_id{4}));
}

TEST_F(an_established_leader, reports_each_outsider_with_a_new_heartbeat_once) {
  leader_state.record_outsider_heartbeat(make_outsider_heartbeat(7), elected_at_ms);
  leader_state.record_outsider_heartbeat(make_outsider_heartbeat(7), elected_at_ms + 1);
  leader_state.record_outsider_heartbeat(make_outsider_heartbeat(9), elected_at_ms + 1);
  leader_state.on_shutdown_notice(node_id{9});
  const auto contacts = leader_state.take_outsider_heartbeats();
  ASSERT_EQ(contacts.size(), 1U);
  EXPECT_EQ(contacts.front().id, node_id{7});
  EXPECT_THAT(leader_state.take_outsider_heartbeats(), IsEmpty());
}

/// A cluster whose outsiders have sent no heartbeat since the election.
class silent_outsiders : public an_established_leader {
public:
  std::vector<std::uint32_t> nodes_due_for_leader_hint(std::uint64_t now_ms) {
    const auto nodes = cluster.config();
    std::vector<std::uint32_t> out;
    for (const auto* row : leader_state.next_silent_outsiders(nodes, nodes.configuration(),
                                                              silence_threshold_ms, now_ms))
      out.push_back(row->id.value);
    return out;
  }

  membership::situations::written_cluster cluster;
};

TEST_F(silent_outsiders, get_hints_unless_they_are_replicas_or_lost) {
  cluster.members({1, 2, 3}).outsiders({4, 5, 6, 7});
  cluster.row(5).lost = true;
  leader_state.record_outsider_heartbeat(make_outsider_heartbeat(7), elected_at_ms + 1);
  EXPECT_THAT(nodes_due_for_leader_hint(elected_at_ms + silence_threshold_ms - 1), IsEmpty());
  EXPECT_THAT(nodes_due_for_leader_hint(elected_at_ms + silence_threshold_ms), ElementsAre(4U, 6U));
  EXPECT_THAT(nodes_due_for_leader_hint(elected_at_ms + silence_threshold_ms + 1), ElementsAre(7U));
}

TEST_F(silent_outsiders, get_hints_with_exponential_backoff) {
  cluster.members({1}).outsiders({2});
  std::vector<std::uint64_t> silences;
  for (std::uint64_t silence = 1; silence <= 40; ++silence)
    if (!nodes_due_for_leader_hint(elected_at_ms + silence * silence_threshold_ms).empty())
      silences.push_back(silence);
  EXPECT_THAT(silences, ElementsAre(1U, 2U, 4U, 8U, 16U, 26U, 36U));
  leader_state.record_outsider_heartbeat(make_outsider_heartbeat(2),
                                         elected_at_ms + 40 * silence_threshold_ms);
  EXPECT_THAT(nodes_due_for_leader_hint(elected_at_ms + 41 * silence_threshold_ms), ElementsAre(2U))
    << "it went again";
}

TEST_F(silent_outsiders, get_hints_in_batches) {
  cluster.members({1}).outsiders({2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19});
  const auto first = nodes_due_for_leader_hint(elected_at_ms + silence_threshold_ms);
  ASSERT_EQ(first.size(), 16U);
  EXPECT_EQ(first.back(), 17U);
  const auto second = nodes_due_for_leader_hint(elected_at_ms + silence_threshold_ms);
  EXPECT_THAT(second, ElementsAre(18U, 19U)) << "the others have been called";
}

} // namespace
} // namespace quorate::driver
