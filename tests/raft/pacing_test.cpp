// When a leader starts a replication round, and which messages a round needs.
#include "tests/raft/group.hpp"

#include <gtest/gtest.h>

namespace quorate::raft::test {
namespace {

class paced_rounds : public testing::Test {
protected:
  paced_rounds() {
    pass_us(1);
    nodes.elect(1);
  }

  void pass_us(std::uint64_t us) {
    nodes.core_of(1).set_round_clock(now_us += us);
    nodes.pump(1);
  }
  void write(std::size_t count) {
    ASSERT_TRUE(nodes.core_of(1).propose(std::vector<shared_bytes>(count, "x"), 0));
    nodes.pump(1);
  }
  void commit_round(std::size_t count, std::uint64_t duration_us) {
    write(count);
    pass_us(duration_us);
    ASSERT_EQ(held_count(), 0U);
  }
  std::uint64_t held_count() {
    nodes.deliver();
    return nodes.now(1).last_log_position.index.value - nodes.now(3).commit.value;
  }

  group nodes{group::options{3, 0, {}, 1, 0, true}};
  std::uint64_t now_us = 0;
};

TEST_F(paced_rounds, never_delay_one_or_two_writers) {
  for (const std::size_t count : {1U, 1U, 2U, 1U, 2U}) {
    write(count);
    EXPECT_FALSE(nodes.core_of(1).round_due_us());
    pass_us(500);
    EXPECT_EQ(held_count(), 0U);
  }
}

TEST_F(paced_rounds, wait_for_the_writers_of_the_last_round) {
  commit_round(4, 500);
  write(3);
  EXPECT_EQ(held_count(), 3U);
  write(1);
  EXPECT_EQ(held_count(), 0U);
}

TEST_F(paced_rounds, wait_no_longer_than_the_last_round_took) {
  commit_round(4, 500);
  write(1);
  pass_us(499);
  EXPECT_EQ(held_count(), 1U);
  pass_us(1);
  EXPECT_EQ(held_count(), 0U);
}

TEST_F(paced_rounds, wait_briefly_after_a_stalled_round) {
  commit_round(4, 900'000);
  write(1);
  EXPECT_EQ(nodes.core_of(1).round_due_us(), now_us + 4'000);
}

TEST_F(paced_rounds, send_a_full_batch_at_once) {
  commit_round(100, 500);
  write(settings{}.append_batch_entries_min);
  EXPECT_EQ(held_count(), 0U);
}

TEST_F(paced_rounds, need_one_reply_per_follower_even_beside_reads) {
  std::size_t replies = 0;
  nodes.hold_writes(2);
  write(1);
  ASSERT_TRUE(nodes.read(1, 1));
  nodes.deliver();
  nodes.drop_if([&](const envelope& m) {
    replies += is<append_accepted>()(m) ? 1 : 0;
    return true;
  });
  nodes.sync(2);
  nodes.deliver();
  nodes.drop_if(nullptr);
  EXPECT_EQ(replies, 1U);
  nodes.run(3); // That reply is lost.
  EXPECT_EQ(nodes.match_of(1, 2), nodes.now(1).commit);
}

} // namespace
} // namespace quorate::raft::test
