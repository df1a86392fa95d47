#include "runtime/membership/answers/refusal_rate_limiter.hpp"

#include "runtime/base/limits.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace quorate::membership {

namespace {

std::vector<refused> make_refusals(std::size_t count) {
  refused refusal;
  refusal.event = lifecycle_event::park;
  refusal.why = make_error(errc::below_min_members);
  refusal.by = initiator::operator_;
  return std::vector<refused>(count, refusal);
}

TEST(refusal_gate, reports_the_first_refusal_in_full) {
  refusal_rate_limiter gate;
  const auto reported = gate.select_for_reporting(make_refusals(1), 5);
  ASSERT_EQ(reported.size(), 1U);
  EXPECT_EQ(reported.front().suppressed_count, 0U);
  EXPECT_EQ(reported.front().record.code, errc::below_min_members);
  EXPECT_EQ(reported.front().record.event, lifecycle_event::park);
  EXPECT_EQ(reported.front().record.sentence, message_of(errc::below_min_members));
}

TEST(refusal_gate, limits_reports_per_second_and_counts_the_rest) {
  constexpr auto most = limits::refusals_reported_per_second_max;
  refusal_rate_limiter gate;
  EXPECT_EQ(gate.select_for_reporting(make_refusals(1'000), 0).size(), most);
  EXPECT_TRUE(gate.select_for_reporting(make_refusals(500), 999).empty());
  const auto reported = gate.select_for_reporting(make_refusals(2), 1'000);
  ASSERT_EQ(reported.size(), 2U);
  EXPECT_EQ(reported[0].suppressed_count, 1'500 - most);
  EXPECT_EQ(reported[1].suppressed_count, 0U);
}

} // namespace

} // namespace quorate::membership
