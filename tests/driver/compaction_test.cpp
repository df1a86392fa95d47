// Tests how much history the leader's compactions retain.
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
  const kv::store& store() {
    return c_.world.at(c_.leader()).node->state_machine()->store();
  }
  /// Writes about 24 MiB and returns the peak size of the history.
  std::uint64_t write(bool to_one_key) {
    constexpr std::size_t value_bytes = std::size_t{40} << 10;
    constexpr int writes = 600;
    std::uint64_t longest = 0;
    for (int i = 0; i < writes; ++i) {
      c_.put(to_one_key ? "key" : "key " + std::to_string(i), std::string(value_bytes, 'x'));
      longest = std::max(longest, store().history_bytes());
    }
    return longest;
  }

  cluster c_;
};

TEST_F(compaction, keeps_pace_with_busy_writers) {
  c_.found(1);
  const auto began_us = c_.world.now();
  const auto longest = write(true);
  ASSERT_LT(c_.world.now() - began_us, sim::seconds(1)) << "nobody is busy";
  EXPECT_GT(longest, 1 * mib);
  EXPECT_LT(longest, 5 * mib);
}

TEST_F(compaction, retains_history_of_a_quarter_of_the_data_size) {
  c_.found(1);
  write(false);
  c_.world.run_for(sim::seconds(3));
  EXPECT_GT(store().history_bytes(), 5 * mib);
  EXPECT_LT(store().history_bytes(), 7 * mib);
}

TEST_F(compaction, retains_more_after_a_range_read_on_any_member) {
  c_.found(3);
  kv::range_request list_all;
  list_all.level = kv::consistency::local;
  for (const auto node : {c_.leader(), c_.follower()}) {
    write(true);
    c_.world.run_for(sim::seconds(70));
    EXPECT_LT(store().history_bytes(), 2 * mib);
    ASSERT_TRUE(c_.ask<kv::store_reply>(node, kv::store_request{list_all}));
    c_.world.run_for(sim::seconds(1));
    EXPECT_GT(write(true), 22 * mib);
  }
}

TEST_F(compaction, retains_more_while_a_client_watches_on_a_follower) {
  c_.found(3);
  const auto watcher = c_.world.connect(
    c_.follower(), base::random{1}, [](const auto&) {}, [] {});
  kv::watch_begin other;
  other.id = kv::watch_id{1};
  other.keys = {"other", {}};
  c_.world.watch(watcher, {other});
  c_.world.run_for(sim::seconds(1));
  EXPECT_GT(write(true), 22 * mib);
  c_.restart(c_.leader());
  ASSERT_TRUE(c_.settles());
  c_.world.run_for(sim::seconds(3));
  EXPECT_GT(store().history_bytes(), 22 * mib) << "the next leader knows it, too";
  c_.world.hang_up(watcher);
  c_.world.run_for(sim::seconds(50));
  EXPECT_GT(store().history_bytes(), 22 * mib) << "who watched may come back";
  c_.world.run_for(sim::seconds(20));
  EXPECT_LE(store().history_bytes(), 1 * mib);
}

TEST_F(compaction, retains_more_after_a_watch_that_closed_immediately) {
  c_.found(1);
  const auto watcher = c_.world.connect(
    0, base::random{1}, [](const auto&) {}, [] {});
  const kv::watch_id id{1};
  c_.world.watch(watcher, {kv::watch_begin{id, {}}, kv::watch_end{id}});
  c_.world.run_for(sim::seconds(1));
  EXPECT_GT(write(true), 22 * mib);
}

/// A follower learns of the compaction only with the leader's next message.
TEST_F(compaction, cancels_a_follower_watch_from_a_compacted_revision) {
  c_.found(3);
  c_.put("key", "1");
  const auto compacted_to = c_.put("key", "2").at;
  const auto opened = c_.ask<kv::reply>(c_.leader(), kv::request{kv::open_session_request{}});
  ASSERT_TRUE(opened);
  const auto session = std::get<kv::session_opened>(*opened).session;
  const auto done = c_.ask<kv::store_reply>(
    c_.leader(),
    kv::store_request{kv::make_change_request({session, 1, 1, kv::compaction{compacted_to}})});
  ASSERT_TRUE(done);
  ASSERT_EQ(std::get<kv::change_result>(*done).outcome, errc::none);
  std::optional<kv::watch_notification> received;
  const auto watcher = c_.world.connect(
    c_.follower(), base::random{1},
    [&received](const kv::watch_notification& update) { received = update; }, [] {});
  kv::watch_begin all;
  all.id = kv::watch_id{1};
  all.start_revision = revision{1};
  c_.world.watch(watcher, {all});
  ASSERT_TRUE(c_.comes_true([&] { return received.has_value(); }));
  const auto* cancelled = std::get_if<kv::watch_ended>(&*received);
  ASSERT_NE(cancelled, nullptr);
  EXPECT_EQ(cancelled->reason.code, errc::compacted);
}

} // namespace
} // namespace quorate::driver
