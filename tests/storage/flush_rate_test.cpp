// Tests how the rate limit for SST writes follows the WAL's write rate.
#include "runtime/storage/flush_rate.hpp"

#include <gtest/gtest.h>

namespace quorate::storage {
namespace {

constexpr std::uint64_t mib = std::uint64_t{1} << 20;

TEST(flush_rate, stays_at_the_minimum_under_light_load) {
  flush_rate subject;
  for (std::uint64_t now_ms = 0; now_ms < 10'000; now_ms += 10)
    EXPECT_EQ(subject.on_wal_write(30'000, now_ms), std::nullopt) << now_ms; // 3 MB a second.
}

TEST(flush_rate, rises_immediately_on_a_burst_and_decays_slowly) {
  flush_rate subject;
  subject.on_wal_write(0, 1'000);
  const auto during = subject.on_wal_write(50 * mib, 1'010);
  ASSERT_TRUE(during);
  EXPECT_GE(*during, 4 * 10 * 50 * mib) << "four times 50 MiB in a tenth of a second";
  EXPECT_EQ(subject.on_wal_write(0, 1'100), std::nullopt) << "the burst was in this window";
  auto pace = *during;
  std::uint64_t steps = 0;
  for (std::uint64_t now_ms = 1'200; pace != flush_rate::bytes_per_second_min;
       now_ms += 100, ++steps) {
    const auto next = subject.on_wal_write(1'000, now_ms);
    ASSERT_TRUE(next);
    EXPECT_LT(*next, pace);
    EXPECT_GE(*next, pace / 2);
    pace = *next;
  }
  EXPECT_GT(steps, 3U);
}

} // namespace
} // namespace quorate::storage
