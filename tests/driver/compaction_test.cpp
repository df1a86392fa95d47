// Tests how much history the leader's compactions retain.
#include "runtime/base/limits.hpp"
#include "runtime/driver/store/history_expiry.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <variant>

namespace quorate::driver {
namespace {

constexpr std::uint64_t mib = std::uint64_t{1} << 20;

class compaction : public testing::Test {
protected:
  const kv::store& leader_store() {
    return cluster_.world.at(cluster_.leader()).node->state_machine()->store();
  }
  /// Writes about 24 MiB and returns the peak size of the history.
  std::uint64_t write_and_measure_history(bool to_one_key) {
    constexpr std::size_t value_bytes = std::size_t{40} << 10;
    constexpr int writes = 600;
    std::uint64_t longest = 0;
    for (int i = 0; i < writes; ++i) {
      cluster_.put(to_one_key ? "key" : "key " + std::to_string(i), std::string(value_bytes, 'x'));
      longest = std::max(longest, leader_store().history_bytes());
    }
    return longest;
  }
  bool snapshot_contains(const std::string& text) {
    const auto* state = cluster_.world.at(cluster_.leader()).node->state_machine();
    return state->encode_snapshot().find(text) != std::string::npos;
  }

  cluster cluster_;
};

TEST_F(compaction, keeps_pace_with_busy_writers) {
  cluster_.found(1);
  const auto began_us = cluster_.world.now();
  const auto longest = write_and_measure_history(true);
  ASSERT_LT(cluster_.world.now() - began_us, sim::seconds(1)) << "nobody is busy";
  EXPECT_GT(longest, 1 * mib);
  EXPECT_LT(longest, 5 * mib);
}

TEST_F(compaction, retains_history_of_a_quarter_of_the_data_size) {
  cluster_.found(1);
  write_and_measure_history(false);
  cluster_.world.run_for(sim::seconds(3));
  EXPECT_GT(leader_store().history_bytes(), 5 * mib);
  EXPECT_LT(leader_store().history_bytes(), 7 * mib);
}

TEST_F(compaction, retains_more_after_a_range_read_on_any_member) {
  cluster_.found(3);
  kv::range_request list_all;
  list_all.level = kv::consistency::local;
  for (const auto node : {cluster_.leader(), cluster_.follower()}) {
    write_and_measure_history(true);
    cluster_.world.run_for(sim::seconds(70));
    EXPECT_LT(leader_store().history_bytes(), 2 * mib);
    ASSERT_TRUE(cluster_.ask<kv::store_reply>(node, kv::store_request{list_all}));
    cluster_.world.run_for(sim::seconds(1));
    EXPECT_GT(write_and_measure_history(true), 22 * mib);
  }
}

TEST_F(compaction, retains_more_while_a_client_watches_on_a_follower) {
  cluster_.found(3);
  const auto watcher = cluster_.world.connect(
    cluster_.follower(), base::random{1}, [](const auto&) {}, [] {});
  kv::watch_begin other;
  other.id = kv::watch_id{1};
  other.keys = {"other", {}};
  cluster_.world.watch(watcher, {other});
  cluster_.world.run_for(sim::seconds(1));
  EXPECT_GT(write_and_measure_history(true), 22 * mib);
  cluster_.restart(cluster_.leader());
  ASSERT_TRUE(cluster_.settles());
  cluster_.world.run_for(sim::seconds(3));
  EXPECT_GT(leader_store().history_bytes(), 22 * mib) << "the next leader knows it, too";
  cluster_.world.hang_up(watcher);
  cluster_.world.run_for(sim::seconds(50));
  EXPECT_GT(leader_store().history_bytes(), 22 * mib) << "who watched may come back";
  cluster_.world.run_for(sim::seconds(20));
  EXPECT_LE(leader_store().history_bytes(), 1 * mib);
}

TEST_F(compaction, retains_more_after_a_watch_that_closed_immediately) {
  cluster_.found(1);
  const auto watcher = cluster_.world.connect(
    0, base::random{1}, [](const auto&) {}, [] {});
  const kv::watch_id id{1};
  cluster_.world.watch(watcher, {kv::watch_begin{id, {}}, kv::watch_end{id}});
  cluster_.world.run_for(sim::seconds(1));
  EXPECT_GT(write_and_measure_history(true), 22 * mib);
}

TEST_F(compaction, drops_a_replaced_value_at_the_maximum_age_in_an_idle_watched_cluster) {
  cluster_.defaults.history_age_ms_max = 16'000;
  cluster_.found(3);
  const auto watcher = cluster_.world.connect(
    cluster_.follower(), base::random{1}, [](const auto&) {}, [] {});
  cluster_.world.watch(watcher, {kv::watch_begin{kv::watch_id{1}, {}}});
  cluster_.put("key", "personal");
  cluster_.world.run_for(sim::seconds(5));
  cluster_.put("key", "");
  cluster_.world.run_for(sim::seconds(14));
  EXPECT_TRUE(snapshot_contains("personal"));
  cluster_.world.run_for(sim::seconds(4));
  EXPECT_FALSE(snapshot_contains("personal"));
  const auto* state = cluster_.world.at(cluster_.leader()).node->state_machine();
  const auto applied = state->applied().index;
  cluster_.world.run_for(sim::seconds(20));
  EXPECT_EQ(state->applied().index, applied) << "nothing is left to compact";
}

TEST_F(compaction, does_not_extend_the_maximum_age_after_a_restart) {
  cluster_.defaults.history_age_ms_max = 3'600'000;
  cluster_.found(1);
  cluster_.put("key", "personal");
  cluster_.put("key", "");
  cluster_.restart(0);
  ASSERT_TRUE(cluster_.settles());
  cluster_.world.run_for(sim::seconds(30));
  EXPECT_TRUE(snapshot_contains("personal")) << "watchers may still reconnect";
  cluster_.world.run_for(sim::seconds(32));
  EXPECT_FALSE(snapshot_contains("personal"));
}

TEST_F(compaction, with_a_maximum_age_drops_the_cached_replies_of_an_idle_cluster) {
  cluster_.defaults.history_age_ms_max = 1'000;
  cluster_.found(1);
  cluster_.put("key", "personal");
  const auto opened = cluster_.ask<kv::reply>(0, kv::request{kv::open_session_request{}});
  ASSERT_TRUE(opened);
  const auto session = std::get<kv::session_opened>(*opened).session;
  const kv::put conflicting{"key", "other", {kv::condition::absent, {}}};
  ASSERT_TRUE(
    cluster_.ask<kv::reply>(0, kv::request{kv::make_write_request({session, 1, 1, conflicting})}));
  cluster_.put("key", "");
  cluster_.world.run_for(sim::seconds(5));
  EXPECT_TRUE(snapshot_contains("personal")) << "the failed condition has returned the value";
  cluster_.world.run_for(sim::seconds(limits::session_idle_ms_max / 1'000));
  EXPECT_FALSE(snapshot_contains("personal"));
}

TEST(history_expiry, is_never_late_and_at_most_a_sixteenth_early_under_steady_writes) {
  constexpr std::uint64_t age_ms = 160'000;
  history_expiry expiry;
  // Revision N is written at N ms.
  for (std::uint64_t now_ms = 1; now_ms < 3 * age_ms; ++now_ms) {
    const auto expired = expiry.advance(revision{now_ms}, now_ms, age_ms).value;
    ASSERT_GE(expired + age_ms, now_ms);
    ASSERT_TRUE(expired <= 1 || expired + age_ms / 16 * 15 <= now_ms) << now_ms;
  }
}

/// A follower learns of the compaction only with the leader's next message.
TEST_F(compaction, cancels_a_follower_watch_from_a_compacted_revision) {
  cluster_.found(3);
  cluster_.put("key", "1");
  const auto compacted_to = cluster_.put("key", "2").at;
  const auto opened = cluster_.ask<kv::reply>(cluster_.leader(),
                                              kv::request{kv::open_session_request{}});
  ASSERT_TRUE(opened);
  const auto session = std::get<kv::session_opened>(*opened).session;
  const auto done = cluster_.ask<kv::store_reply>(
    cluster_.leader(),
    kv::store_request{kv::make_change_request({session, 1, 1, kv::compaction{compacted_to}})});
  ASSERT_TRUE(done);
  ASSERT_EQ(std::get<kv::change_result>(*done).outcome, errc::none);
  std::optional<kv::watch_notification> received;
  const auto watcher = cluster_.world.connect(
    cluster_.follower(), base::random{1},
    [&received](const kv::watch_notification& update) { received = update; }, [] {});
  kv::watch_begin all;
  all.id = kv::watch_id{1};
  all.start_revision = revision{1};
  cluster_.world.watch(watcher, {all});
  ASSERT_TRUE(cluster_.comes_true([&] { return received.has_value(); }));
  const auto* cancelled = std::get_if<kv::watch_ended>(&*received);
  ASSERT_NE(cancelled, nullptr);
  EXPECT_EQ(cancelled->reason.code, errc::compacted);
}

} // namespace
} // namespace quorate::driver
