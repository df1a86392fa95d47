#include "runtime/membership/answers/refusal_gate.hpp"

#include "runtime/base/limits.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace quorate::membership {

namespace {

std::vector<refused> refusals(std::size_t count) {
  refused one;
  one.event = lifecycle_event::park;
  one.why = make_error(errc::below_min_members);
  one.by = initiator::operator_;
  return std::vector<refused>(count, one);
}

TEST(refusal_gate, tells_the_first_ones_whole) {
  refusal_rate_limiter gate;
  const auto told = gate.select_for_reporting(refusals(1), 5);
  ASSERT_EQ(told.size(), 1U);
  EXPECT_EQ(told.front().suppressed_count, 0U);
  EXPECT_EQ(told.front().record.code, errc::below_min_members);
  EXPECT_EQ(told.front().record.event, lifecycle_event::park);
  EXPECT_EQ(told.front().record.sentence, sentence(errc::below_min_members));
}

TEST(refusal_gate, tells_so_many_a_second_and_counts_the_others) {
  constexpr auto most = limits::refusals_reported_per_second_max;
  refusal_rate_limiter gate;
  EXPECT_EQ(gate.select_for_reporting(refusals(1'000), 0).size(), most);
  EXPECT_TRUE(gate.select_for_reporting(refusals(500), 999).empty());
  const auto told = gate.select_for_reporting(refusals(2), 1'000);
  ASSERT_EQ(told.size(), 2U);
  EXPECT_EQ(told[0].suppressed_count, 1'500 - most);
  EXPECT_EQ(told[1].suppressed_count, 0U);
}

} // namespace

} // namespace quorate::membership
