// Tests the sequence numbers and durability of a node's writes, and the detection of disk stalls.
#include "runtime/driver/disk_writes.hpp"

#include <gtest/gtest.h>

namespace quorate::driver {
namespace {

using storage::write_sequence;

constexpr std::uint64_t stall_timeout_ms = 100;

storage::persisted persisted_up_to(std::uint64_t up_to) {
  storage::persisted out;
  out.sequence = write_sequence{up_to};
  return out;
}

TEST(disk_writes, of_core_and_driver_share_one_sequence) {
  disk_writes subject;
  EXPECT_EQ(subject.allocate_sequence(), write_sequence{1});
  subject.record_submitted(write_sequence{2});
  EXPECT_EQ(subject.allocate_sequence(), write_sequence{3});
}

TEST(disk_writes, are_durable_up_to_the_newest_that_was_confirmed) {
  disk_writes subject;
  const auto first = subject.allocate_sequence();
  const auto second = subject.allocate_sequence();
  subject.on_persisted(persisted_up_to(1));
  EXPECT_TRUE(subject.is_durable(first));
  EXPECT_FALSE(subject.is_durable(second));
  EXPECT_FALSE(subject.all_durable());
  subject.on_persisted(persisted_up_to(2));
  EXPECT_TRUE(subject.all_durable());
}

TEST(a_disk, is_stalled_if_a_pending_write_makes_no_progress) {
  disk_writes subject;
  EXPECT_FALSE(subject.update_stall_state(false, 1'000, stall_timeout_ms)) << "nothing is owed";
  subject.allocate_sequence();
  EXPECT_FALSE(subject.update_stall_state(true, 1'099, stall_timeout_ms));
  EXPECT_TRUE(subject.update_stall_state(true, 1'100, stall_timeout_ms));
  EXPECT_TRUE(subject.is_stalled());
  EXPECT_FALSE(subject.update_stall_state(true, 1'500, stall_timeout_ms)) << "that is known";
  subject.on_persisted(persisted_up_to(1));
  EXPECT_TRUE(subject.update_stall_state(false, 1'501, stall_timeout_ms));
  EXPECT_FALSE(subject.is_stalled());
}

} // namespace
} // namespace quorate::driver
