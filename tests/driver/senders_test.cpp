// Tests which of two processes with the same storage is accepted as the sender, and the tracking of
// shutdown notices.
#include "runtime/driver/senders.hpp"

#include <gtest/gtest.h>

namespace quorate::driver {
namespace {

constexpr storage_id disk{1, 2};
constexpr boot_number first_boot{1, 11};
constexpr boot_number second_boot{2, 22};
constexpr std::uint64_t window_ms = 1'000;

TEST(lives, of_different_storages_are_heard_side_by_side) {
  peer_processes known;
  EXPECT_EQ(known.find_conflicting_process(disk, first_boot, "a", 0, window_ms), nullptr);
  EXPECT_EQ(known.find_conflicting_process({3, 4}, first_boot, "b", 0, window_ms), nullptr);
  EXPECT_EQ(known.find_conflicting_process(disk, first_boot, "a", 10, window_ms), nullptr);
}

TEST(lives, a_restart_at_the_same_address_is_heard_at_once_and_the_old_life_no_more) {
  peer_processes known;
  known.find_conflicting_process(disk, first_boot, "a", 0, window_ms);
  EXPECT_EQ(known.find_conflicting_process(disk, second_boot, "a", 1, window_ms), nullptr);
  const auto* other = known.find_conflicting_process(disk, first_boot, "a", 2, window_ms);
  ASSERT_NE(other, nullptr);
  EXPECT_EQ(other->boot, second_boot);
}

TEST(lives, elsewhere_wait_until_the_earlier_one_is_silent) {
  peer_processes known;
  known.find_conflicting_process(disk, first_boot, "a", 0, window_ms);
  const auto* other = known.find_conflicting_process(disk, second_boot, "b", 500, window_ms);
  ASSERT_NE(other, nullptr);
  EXPECT_EQ(other->address, "a");
  known.find_conflicting_process(disk, first_boot, "a", 900, window_ms);
  EXPECT_NE(known.find_conflicting_process(disk, second_boot, "b", 1'900, window_ms), nullptr);
  EXPECT_EQ(known.find_conflicting_process(disk, second_boot, "b", 1'901, window_ms), nullptr)
    << "it moved";
  EXPECT_NE(known.find_conflicting_process(disk, first_boot, "a", 1'902, window_ms), nullptr);
}

TEST(lives, with_the_same_number_are_two_processes_wherever_they_are) {
  peer_processes known;
  known.find_conflicting_process(disk, first_boot, "a", 0, window_ms);
  EXPECT_NE(known.find_conflicting_process(disk, {1, 99}, "a", 5'000, window_ms), nullptr);
  EXPECT_NE(known.find_conflicting_process(disk, {1, 99}, "b", 5'000, window_ms), nullptr);
}

TEST(lives, are_bounded_and_those_that_are_silent_go_first) {
  peer_processes known;
  for (std::uint64_t i = 1; i <= tracked_processes_max; ++i)
    known.find_conflicting_process({i, 1}, first_boot, "a", i <= 10 ? 0 : 5'000, window_ms);
  known.find_conflicting_process({tracked_processes_max + 1, 1}, first_boot, "a", 5'000, window_ms);
  EXPECT_EQ(known.size(), tracked_processes_max - 9);
  for (std::uint64_t i = 1; i <= 20; ++i)
    known.find_conflicting_process({tracked_processes_max + 1 + i, 1}, first_boot, "a", 5'001,
                                   window_ms);
  EXPECT_EQ(known.size(), tracked_processes_max);
}

TEST(a_goodbye, holds_until_a_later_process_of_that_storage_is_heard) {
  peer_processes known;
  known.find_conflicting_process(disk, first_boot, "a", 0, window_ms);
  known.on_shutdown_notice(disk, first_boot);
  EXPECT_TRUE(known.has_shut_down(disk));
  known.find_conflicting_process(disk, first_boot, "a", 1, window_ms);
  EXPECT_TRUE(known.has_shut_down(disk, first_boot)) << "what it said before may arrive later";
  known.find_conflicting_process(disk, second_boot, "a", 2, window_ms);
  EXPECT_FALSE(known.has_shut_down(disk));
}

} // namespace
} // namespace quorate::driver
