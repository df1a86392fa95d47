#include "runtime/driver/replica.hpp"

#include <gtest/gtest.h>

namespace quorate::driver {
namespace {

TEST(a_tail, has_the_last_bytes_of_a_log) {
  log_tail tail{100};
  for (std::uint64_t i = 1; i <= 50; ++i)
    tail.add(log_index{i}, 50);
  // 20 entries have them; it knows every other one's place.
  EXPECT_EQ(tail.last_index_before_tail(1'000), log_index{29});
  EXPECT_EQ(tail.last_index_before_tail(1'000), log_index{29}) << "nothing was added";
  EXPECT_EQ(tail.last_index_before_tail(10'000), log_index{29}) << "what was older stays so";
  EXPECT_EQ(tail.last_index_before_tail(500), log_index{39});
}

TEST(a_tail, of_a_short_log_is_all_of_it) {
  log_tail tail{0};
  EXPECT_EQ(tail.last_index_before_tail(0), log_index{});
  tail.add(log_index{7}, 50);
  EXPECT_EQ(tail.last_index_before_tail(1), log_index{});
  EXPECT_EQ(tail.last_index_before_tail(0), log_index{7});
}

} // namespace
} // namespace quorate::driver
