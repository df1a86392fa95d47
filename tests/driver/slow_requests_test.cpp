// Requests that took long, and where their time went.
#include "runtime/driver/health/slow_requests.hpp"

#include "runtime/kv/commands.hpp"

#include <gtest/gtest.h>

namespace quorate::driver {
namespace {

struct a_slow_node : testing::Test {
  slow_requests slow{500};
  raft::status log;

  /// A tick that finds the log so far.
  void ticks(std::uint64_t at_ms, std::uint64_t handed, std::uint64_t durable,
             std::uint64_t commit) {
    log.last.index = log_index{handed};
    log.durable = log_index{durable};
    log.commit = log_index{commit};
    slow.on_submitted(log_index{handed});
    slow.tick(log, at_ms);
  }
  tracked_request puts(std::uint64_t after, std::uint64_t at_ms, const std::string& key = "k") {
    kv::session_write what;
    what.content = kv::put{key, "v", {}};
    return slow.track(kv::make_write_request(what), log_index{after}, at_ms);
  }
  const slow_request& last() {
    return slow.records().back();
  }
};

TEST_F(a_slow_node, says_nothing_of_what_was_quick) {
  slow.on_reply(puts(1, 1'000), errc::none, 1'499);
  EXPECT_EQ(slow.total(), 0u);
}

TEST_F(a_slow_node, tells_its_disk_from_the_others) {
  const auto one = puts(1, 1'000);
  for (std::uint64_t ms = 1'100; ms <= 2'000; ms += 100)
    ticks(ms, 2, ms < 1'900 ? 1 : 2, ms < 1'300 ? 1 : 2);
  slow.on_reply(one, errc::none, 2'000);
  ASSERT_EQ(slow.total(), 1u);
  EXPECT_EQ(last().what, "put");
  EXPECT_EQ(last().key, "k");
  EXPECT_EQ(last().took_ms, 1'000u);
  EXPECT_EQ(last().queue_ms, 100u);
  EXPECT_EQ(last().disk_ms, 800u);
  EXPECT_EQ(last().quorum_ms, 200u);
}

TEST_F(a_slow_node, sees_what_waits_for_its_turn_at_the_disk) {
  const auto one = puts(1, 1'000);
  for (std::uint64_t ms = 1'100; ms <= 2'000; ms += 100)
    ticks(ms, ms < 1'800 ? 1 : 2, ms < 1'900 ? 1 : 2, ms < 1'900 ? 1 : 2);
  slow.on_reply(one, errc::outcome_unknown, 2'000);
  EXPECT_EQ(last().queue_ms, 800u);
  EXPECT_EQ(last().disk_ms, 100u);
  EXPECT_EQ(last().outcome, errc::outcome_unknown);
}

TEST_F(a_slow_node, knows_of_a_read_that_others_had_to_be_asked) {
  slow.on_reply(slow.track(kv::read_request{"a", kv::consistency::linearizable}, log_index{1}, 100),
                errc::none, 900);
  EXPECT_EQ(last().what, "get");
  EXPECT_EQ(last().key, "a");
  EXPECT_EQ(last().quorum_ms, 800u);
}

TEST_F(a_slow_node, says_once_that_somebody_still_waits) {
  const auto one = puts(1, 1'000);
  slow.check_pending(one, 1'400);
  EXPECT_EQ(slow.total(), 0u);
  slow.check_pending(one, 1'600);
  slow.check_pending(one, 9'000);
  ASSERT_EQ(slow.total(), 1u);
  EXPECT_FALSE(last().answered);
  slow.check_pending(puts(2, 1'600), 9'000);
  EXPECT_EQ(slow.total(), 1u) << "it came while the first was already waiting for long";
  slow.check_pending(puts(2, 8'000), 9'000);
  EXPECT_EQ(slow.total(), 2u);
}

TEST_F(a_slow_node, keeps_a_few_of_many) {
  for (std::uint64_t ms = 1'000; ms < 3'000; ms += 100) {
    ticks(ms, 1, 1, 1);
    for (int i = 0; i < 1'000; ++i)
      slow.on_reply(puts(1, ms - 700, std::string(1'000, 'k')), errc::none, ms);
  }
  EXPECT_EQ(slow.total(), 20'000u);
  EXPECT_EQ(slow.records().size(), slow_requests::records_max);
  EXPECT_EQ(last().key.size(), slow_requests::key_bytes_max);
  EXPECT_GT(last().number, 19'000u);
}

TEST(nothing, is_slow_without_a_threshold) {
  slow_requests slow{0};
  EXPECT_EQ(slow.track(kv::open_session_request{}, log_index{1}, 100).arrived_ms, 0u);
}

} // namespace
} // namespace quorate::driver
