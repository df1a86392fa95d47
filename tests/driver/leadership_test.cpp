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

constexpr std::uint64_t elected_ms = 1'000;
constexpr std::uint64_t silent_ms = 3'000;

membership::outsider_seen outsider(std::uint32_t id) {
  membership::outsider_seen out;
  out.id = node_id{id};
  return out;
}

class a_leadership : public testing::Test {
public:
  a_leadership() {
    subject.establish(500, elected_ms);
  }

  leadership subject{term{3}, 500, elected_ms};
};

TEST(an_election, begins_a_leadership_that_is_not_established_yet) {
  leadership subject{term{3}, 500, elected_ms};
  EXPECT_EQ(subject.elected_term(), term{3});
  EXPECT_FALSE(subject.established());
  subject.establish(500, elected_ms + 10);
  EXPECT_TRUE(subject.established());
}

TEST_F(a_leadership, continues_log_time_from_the_last_applied_timestamp) {
  EXPECT_EQ(subject.log_time_ms(500, elected_ms + 20), 520U);
  EXPECT_EQ(subject.log_time_ms(900, elected_ms + 20), 900U) << "it never falls";
}

TEST_F(a_leadership, limits_early_reports_per_tick) {
  EXPECT_FALSE(subject.consume_early_report_request()) << "there are none";
  for (int i = 0; i < 4; ++i) {
    subject.request_early_controller_report();
    EXPECT_TRUE(subject.consume_early_report_request());
    EXPECT_FALSE(subject.consume_early_report_request()) << "they were told";
  }
  subject.request_early_controller_report();
  EXPECT_FALSE(subject.consume_early_report_request());
  subject.tick();
  subject.request_early_controller_report();
  EXPECT_TRUE(subject.consume_early_report_request());
}

TEST_F(a_leadership, remembers_the_caught_up_replicas_of_the_last_report) {
  EXPECT_FALSE(subject.was_reported_caught_up(node_id{4}))
    << "no earlier leadership's observation counts";
  subject.record_controller_report({node_id{4}}, elected_ms + 100);
  EXPECT_TRUE(subject.was_reported_caught_up(node_id{4}));
  subject.record_controller_report({}, elected_ms + 200);
  EXPECT_FALSE(subject.was_reported_caught_up(node_id{4}));
}

TEST_F(a_leadership, reports_each_outsider_with_a_new_heartbeat_once) {
  subject.record_outsider_heartbeat(outsider(7), elected_ms);
  subject.record_outsider_heartbeat(outsider(7), elected_ms + 1);
  subject.record_outsider_heartbeat(outsider(9), elected_ms + 1);
  subject.on_shutdown_notice(node_id{9});
  const auto contacts = subject.take_outsider_heartbeats();
  ASSERT_EQ(contacts.size(), 1U);
  EXPECT_EQ(contacts.front().id, node_id{7});
  EXPECT_THAT(subject.take_outsider_heartbeats(), IsEmpty());
}

/// A cluster whose outsiders have sent no heartbeat since the election.
class silent_outsiders : public a_leadership {
public:
  std::vector<std::uint32_t> hinted_at(std::uint64_t now_ms) {
    const auto nodes = cluster.config();
    std::vector<std::uint32_t> out;
    for (const auto* row :
         subject.next_silent_outsiders(nodes, nodes.configuration(), silent_ms, now_ms))
      out.push_back(row->id.value);
    return out;
  }

  membership::situations::written_cluster cluster;
};

TEST_F(silent_outsiders, get_hints_unless_they_are_replicas_or_lost) {
  cluster.members({1, 2, 3}).outsiders({4, 5, 6, 7});
  cluster.row(5).lost = true;
  subject.record_outsider_heartbeat(outsider(7), elected_ms + 1);
  EXPECT_THAT(hinted_at(elected_ms + silent_ms - 1), IsEmpty());
  EXPECT_THAT(hinted_at(elected_ms + silent_ms), ElementsAre(4U, 6U));
  EXPECT_THAT(hinted_at(elected_ms + silent_ms + 1), ElementsAre(7U));
}

TEST_F(silent_outsiders, get_hints_with_exponential_backoff) {
  cluster.members({1}).outsiders({2});
  std::vector<std::uint64_t> silences;
  for (std::uint64_t silence = 1; silence <= 40; ++silence)
    if (!hinted_at(elected_ms + silence * silent_ms).empty())
      silences.push_back(silence);
  EXPECT_THAT(silences, ElementsAre(1U, 2U, 4U, 8U, 16U, 26U, 36U));
  subject.record_outsider_heartbeat(outsider(2), elected_ms + 40 * silent_ms);
  EXPECT_THAT(hinted_at(elected_ms + 41 * silent_ms), ElementsAre(2U)) << "it went again";
}

TEST_F(silent_outsiders, get_hints_in_batches) {
  cluster.members({1}).outsiders({2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19});
  const auto first = hinted_at(elected_ms + silent_ms);
  ASSERT_EQ(first.size(), 16U);
  EXPECT_EQ(first.back(), 17U);
  const auto second = hinted_at(elected_ms + silent_ms);
  EXPECT_THAT(second, ElementsAre(18U, 19U)) << "the others have been called";
}

} // namespace
} // namespace quorate::driver
