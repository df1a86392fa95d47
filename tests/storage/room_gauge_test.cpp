#include "runtime/storage/disk_space_gauge.hpp"

#include <gtest/gtest.h>

namespace quorate::storage {
namespace {

TEST(a_room_gauge, says_low_below_the_reserve_and_none_below_its_half) {
  disk_space_gauge gauge{1'000};
  EXPECT_EQ(gauge.level(), disk_room::enough);
  EXPECT_EQ(gauge.update_level(1'000, 0), disk_room::enough);
  EXPECT_EQ(gauge.update_level(999, 0), disk_room::low);
  EXPECT_EQ(gauge.update_level(500, 0), disk_room::low);
  EXPECT_EQ(gauge.update_level(499, 0), disk_room::none);
  EXPECT_EQ(gauge.level(), disk_room::none);
}

TEST(a_room_gauge, turns_back_a_quarter_of_the_reserve_later) {
  disk_space_gauge gauge{1'000};
  EXPECT_EQ(gauge.update_level(0, 0), disk_room::none);
  EXPECT_EQ(gauge.update_level(749, 0), disk_room::none);
  EXPECT_EQ(gauge.update_level(750, 0), disk_room::low);
  EXPECT_EQ(gauge.update_level(500, 0), disk_room::low) << "the way back has its own border";
  EXPECT_EQ(gauge.update_level(1'249, 0), disk_room::low);
  EXPECT_EQ(gauge.update_level(1'250, 0), disk_room::enough);
  EXPECT_EQ(gauge.update_level(1'000, 0), disk_room::enough);
}

TEST(a_room_gauge, leaps_both_ways) {
  disk_space_gauge gauge{1'000};
  EXPECT_EQ(gauge.update_level(0, 0), disk_room::none);
  EXPECT_EQ(gauge.update_level(5'000, 0), disk_room::enough);
}

TEST(a_room_gauge, counts_what_will_be_wanted_at_once) {
  disk_space_gauge gauge{1'000};
  EXPECT_EQ(gauge.update_level(3'999, 3'000), disk_room::low);
  EXPECT_EQ(gauge.update_level(4'250, 3'000), disk_room::enough);
  EXPECT_EQ(gauge.update_level(600, 3'000), disk_room::low) << "nothing is lost yet";
}

TEST(a_room_gauge, reports_scarce_space_before_the_level_is_low) {
  disk_space_gauge gauge{1'000};
  EXPECT_EQ(gauge.update_level(3'500, 500), disk_room::enough);
  EXPECT_FALSE(gauge.is_scarce());
  EXPECT_EQ(gauge.update_level(3'499, 500), disk_room::enough);
  EXPECT_TRUE(gauge.is_scarce());
}

TEST(a_room_gauge, without_a_reserve_has_always_enough) {
  disk_space_gauge gauge{0};
  EXPECT_EQ(gauge.update_level(0, 1'000), disk_room::enough);
}

} // namespace
} // namespace quorate::storage
