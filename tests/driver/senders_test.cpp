// Tests which of two processes with the same storage is accepted as the sender, and the tracking of
// shutdown notices.
#include "runtime/driver/senders.hpp"

#include <gtest/gtest.h>

namespace quorate::driver {
namespace {

constexpr storage_id disk{1, 2};
constexpr boot_number first_boot{1, 11};
constexpr boot_number second_boot{2, 22};
constexpr std::uint64_t silence_timeout_ms = 1'000;

TEST(peer_incarnations, with_different_storage_do_not_conflict) {
  peer_processes known;
  EXPECT_EQ(known.find_conflicting_process(disk, first_boot, "a", 0, silence_timeout_ms), nullptr);
  EXPECT_EQ(known.find_conflicting_process({3, 4}, first_boot, "b", 0, silence_timeout_ms),
            nullptr);
  EXPECT_EQ(known.find_conflicting_process(disk, first_boot, "a", 10, silence_timeout_ms), nullptr);
}

TEST(peer_incarnations, are_replaced_by_a_restart_at_the_same_address) {
  peer_processes known;
  known.find_conflicting_process(disk, first_boot, "a", 0, silence_timeout_ms);
  EXPECT_EQ(known.find_conflicting_process(disk, second_boot, "a", 1, silence_timeout_ms), nullptr);
  const auto* other = known.find_conflicting_process(disk, first_boot, "a", 2, silence_timeout_ms);
  ASSERT_NE(other, nullptr);
  EXPECT_EQ(other->boot, second_boot);
}

TEST(peer_incarnations, at_a_new_address_wait_for_the_old_one_to_time_out) {
  peer_processes known;
  known.find_conflicting_process(disk, first_boot, "a", 0, silence_timeout_ms);
  const auto* other = known.find_conflicting_process(disk, second_boot, "b", 500,
                                                     silence_timeout_ms);
  ASSERT_NE(other, nullptr);
  EXPECT_EQ(other->address, "a");
  known.find_conflicting_process(disk, first_boot, "a", 900, silence_timeout_ms);
  EXPECT_NE(known.find_conflicting_process(disk, second_boot, "b", 1'900, silence_timeout_ms),
            nullptr);
  EXPECT_EQ(known.find_conflicting_process(disk, second_boot, "b", 1'901, silence_timeout_ms),
            nullptr)
    << "it moved";
  EXPECT_NE(known.find_conflicting_process(disk, first_boot, "a", 1'902, silence_timeout_ms),
            nullptr);
}

TEST(peer_incarnations, with_the_same_boot_counter_conflict) {
  peer_processes known;
  known.find_conflicting_process(disk, first_boot, "a", 0, silence_timeout_ms);
  EXPECT_NE(known.find_conflicting_process(disk, {1, 99}, "a", 5'000, silence_timeout_ms), nullptr);
  EXPECT_NE(known.find_conflicting_process(disk, {1, 99}, "b", 5'000, silence_timeout_ms), nullptr);
}

TEST(peer_incarnations, are_bounded_by_evicting_silent_ones) {
  peer_processes known;
  for (std::uint64_t i = 1; i <= tracked_processes_max; ++i)
    known.find_conflicting_process({i, 1}, first_boot, "a", i <= 10 ? 0 : 5'000,
                                   silence_timeout_ms);
  known.find_conflicting_process({tracked_processes_max + 1, 1}, first_boot, "a", 5'000,
                                 silence_timeout_ms);
  EXPECT_EQ(known.size(), tracked_processes_max - 9);
  for (std::uint64_t i = 1; i <= 20; ++i)
    known.find_conflicting_process({tracked_processes_max + 1 + i, 1}, first_boot, "a", 5'001,
                                   silence_timeout_ms);
  EXPECT_EQ(known.size(), tracked_processes_max);
}

TEST(a_shutdown_notice, is_cleared_by_a_message_from_the_restarted_process) {
  peer_processes known;
  known.find_conflicting_process(disk, first_boot, "a", 0, silence_timeout_ms);
  known.on_shutdown_notice(disk, first_boot);
  EXPECT_TRUE(known.has_shut_down(disk));
  known.find_conflicting_process(disk, first_boot, "a", 1, silence_timeout_ms);
  EXPECT_TRUE(known.has_shut_down(disk, first_boot)) << "what it said before may arrive later";
  known.find_conflicting_process(disk, second_boot, "a", 2, silence_timeout_ms);
  EXPECT_FALSE(known.has_shut_down(disk));
}

} // namespace
} // namespace quorate::driver
