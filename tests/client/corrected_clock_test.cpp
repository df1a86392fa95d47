#include "runtime/client/corrected_clock.hpp"

#include <gtest/gtest.h>

#include <cstdint>

namespace quorate::client_side {
namespace {

class a_corrected_clock : public testing::Test {
protected:
  static constexpr std::uint64_t day_ms = 86'400'000;

  own_clocks own() const {
    return {steady_ms, own_epoch_ms + steady_ms};
  }
  std::uint64_t cluster_ms() const {
    return cluster_epoch_ms + steady_ms;
  }

  /// Lets a second pass, and replies to a request if there is one.
  bool poll(std::uint64_t round_trip_ms = 0) {
    steady_ms += 1'000;
    if (!subject.start_request(own()))
      return false;
    kv::queue_list_reply reply;
    reply.feature_level = level;
    reply.cluster_ms = has_time ? cluster_ms() : 0;
    steady_ms += round_trip_ms;
    subject.on_reply(&reply, own());
    return true;
  }

  corrected_clock subject;
  std::uint64_t steady_ms = 0;
  std::uint64_t own_epoch_ms = 10 * day_ms;
  std::uint64_t cluster_epoch_ms = 10 * day_ms;
  std::uint16_t level = 9;
  bool has_time = true;
};

TEST_F(a_corrected_clock, is_the_wall_clock_if_that_is_about_right) {
  own_epoch_ms += 3'000;
  poll(20'000);
  EXPECT_TRUE(subject.is_set());
  EXPECT_EQ(subject.now_ms(own()), own().wall_ms);
  EXPECT_EQ(subject.error_ms(), 0U);
  EXPECT_FALSE(poll());
}

TEST_F(a_corrected_clock, replaces_a_wrong_clock_after_two_quick_replies) {
  own_epoch_ms -= 2 * day_ms;
  poll(5'000);
  poll();
  EXPECT_FALSE(subject.is_set());
  poll();
  EXPECT_EQ(subject.now_ms(own()), cluster_ms());
  EXPECT_EQ(subject.error_ms(), 2 * day_ms);
  own_epoch_ms += 2 * day_ms;
  poll();
  EXPECT_EQ(subject.error_ms(), 0U);
}

TEST_F(a_corrected_clock, ignores_a_step_until_the_cluster_confirms_it) {
  poll();
  own_epoch_ms += 2 * day_ms;
  EXPECT_EQ(subject.now_ms(own()), cluster_ms());
  EXPECT_TRUE(poll());
  EXPECT_EQ(subject.now_ms(own()), cluster_ms());
  EXPECT_EQ(subject.error_ms(), 2 * day_ms);
  cluster_epoch_ms += 2 * day_ms;
  poll();
  EXPECT_EQ(subject.now_ms(own()), own().wall_ms);
}

TEST_F(a_corrected_clock, ignores_one_stale_reply) {
  poll();
  steady_ms += corrected_clock::request_interval_ms;
  cluster_epoch_ms -= 20'000;
  EXPECT_TRUE(poll());
  EXPECT_EQ(subject.now_ms(own()), own().wall_ms);
  EXPECT_EQ(subject.error_ms(), 0U);
}

TEST_F(a_corrected_clock, waits_for_the_time_unless_the_cluster_has_older_members) {
  has_time = false;
  poll();
  EXPECT_FALSE(subject.is_set());
  level = 8;
  poll();
  EXPECT_TRUE(subject.is_set());
}

} // namespace
} // namespace quorate::client_side
