// Tests the detection of slow requests and the attribution of their time.
#include "runtime/driver/health/slow_requests.hpp"

#include "runtime/kv/commands.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <gtest/gtest.h>

namespace quorate::driver {
namespace {

struct slow_request_tracking : testing::Test {
  slow_requests tracker{500};
  raft::status log;

  /// Simulates a tick with the given log progress.
  void tick(std::uint64_t at_ms, std::uint64_t submitted, std::uint64_t durable,
            std::uint64_t commit) {
    log.last_log_position.index = log_index{submitted};
    log.durable_index = log_index{durable};
    log.commit = log_index{commit};
    tracker.on_log_submitted_to_disk(log_index{submitted});
    tracker.tick(log, at_ms);
  }
  tracked_request track_put(std::uint64_t after, std::uint64_t at_ms,
                            const std::string& key = "k") {
    kv::session_write write;
    write.content = kv::put{key, "v", {}};
    return tracker.track(kv::make_write_request(write), log_index{after}, at_ms);
  }
  const slow_request& last_record() {
    return tracker.records().back();
  }
};

TEST_F(slow_request_tracking, ignores_fast_requests) {
  tracker.on_reply(track_put(1, 1'000), errc::none, 1'499);
  EXPECT_EQ(tracker.total_count(), 0u);
}

TEST_F(slow_request_tracking, separates_disk_time_from_quorum_time) {
  const auto request = track_put(1, 1'000);
  for (std::uint64_t ms = 1'100; ms <= 2'000; ms += 100)
    tick(ms, 2, ms < 1'900 ? 1 : 2, ms < 1'300 ? 1 : 2);
  tracker.on_reply(request, errc::none, 2'000);
  ASSERT_EQ(tracker.total_count(), 1u);
  EXPECT_EQ(last_record().what, "put");
  EXPECT_EQ(last_record().key, "k");
  EXPECT_EQ(last_record().took_ms, 1'000u);
  EXPECT_EQ(last_record().queue_ms, 100u);
  EXPECT_EQ(last_record().disk_ms, 800u);
  EXPECT_EQ(last_record().quorum_ms, 200u);
}

TEST_F(slow_request_tracking, measures_the_time_in_the_disk_queue) {
  const auto request = track_put(1, 1'000);
  for (std::uint64_t ms = 1'100; ms <= 2'000; ms += 100)
    tick(ms, ms < 1'800 ? 1 : 2, ms < 1'900 ? 1 : 2, ms < 1'900 ? 1 : 2);
  tracker.on_reply(request, errc::outcome_unknown, 2'000);
  EXPECT_EQ(last_record().queue_ms, 800u);
  EXPECT_EQ(last_record().disk_ms, 100u);
  EXPECT_EQ(last_record().outcome, errc::outcome_unknown);
}

TEST_F(slow_request_tracking, attributes_a_slow_linearizable_read_to_the_quorum) {
  tracker.on_reply(
    tracker.track(kv::read_request{"a", kv::consistency::linearizable}, log_index{1}, 100),
    errc::none, 900);
  EXPECT_EQ(last_record().what, "get");
  EXPECT_EQ(last_record().key, "a");
  EXPECT_EQ(last_record().quorum_ms, 800u);
}

TEST_F(slow_request_tracking, names_the_first_written_key_of_a_transaction) {
  const kv::change commit{txns::single_block_txn({{}, {txns::put("state", "v")}, {}})};
  const kv::store_request request{kv::make_change_request({{}, 1, 1, commit})};
  tracker.on_reply(tracker.track(request, log_index{1}, 100), errc::none, 900);
  ASSERT_EQ(tracker.total_count(), 1u);
  EXPECT_EQ(last_record().what, "txn");
  EXPECT_EQ(last_record().key, "state");
}

TEST_F(slow_request_tracking, ignores_long_polls_and_the_leader_probe) {
  const kv::request probe{kv::read_request{kv::leader_probe_key, kv::consistency::linearizable}};
  tracker.on_reply(tracker.track(probe, log_index{1}, 100), errc::none, 900);
  tracker.on_reply(tracker.track(kv::store_request{kv::poll_request{}}, log_index{1}, 100),
                   errc::none, 900);
  EXPECT_EQ(tracker.total_count(), 0u);
}

TEST_F(slow_request_tracking, reports_a_pending_request_once) {
  const auto request = track_put(1, 1'000);
  tracker.check_oldest_pending(request, 1'400);
  EXPECT_EQ(tracker.total_count(), 0u);
  tracker.check_oldest_pending(request, 1'600);
  tracker.check_oldest_pending(request, 9'000);
  ASSERT_EQ(tracker.total_count(), 1u);
  EXPECT_FALSE(last_record().answered);
  tracker.check_oldest_pending(track_put(2, 1'600), 9'000);
  EXPECT_EQ(tracker.total_count(), 1u) << "it came while the first was already waiting for long";
  tracker.check_oldest_pending(track_put(2, 8'000), 9'000);
  EXPECT_EQ(tracker.total_count(), 2u);
}

TEST_F(slow_request_tracking, retains_a_bounded_number_of_records) {
  for (std::uint64_t ms = 1'000; ms < 3'000; ms += 100) {
    tick(ms, 1, 1, 1);
    for (int i = 0; i < 1'000; ++i)
      tracker.on_reply(track_put(1, ms - 700, std::string(1'000, 'k')), errc::none, ms);
  }
  EXPECT_EQ(tracker.total_count(), 20'000u);
  EXPECT_EQ(tracker.records().size(), slow_requests::records_max);
  EXPECT_EQ(last_record().key.size(), slow_requests::key_bytes_max);
  EXPECT_GT(last_record().number, 19'000u);
}

TEST(slow_request_threshold, of_zero_disables_tracking) {
  slow_requests slow{0};
  EXPECT_EQ(slow.track(kv::open_session_request{}, log_index{1}, 100).arrived_ms, 0u);
}

} // namespace
} // namespace quorate::driver
