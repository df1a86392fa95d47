// Tests the load generator's check of watch events, which needs no history file.
#include "bench/kv_load/watches/watch_log.hpp"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

namespace quorate::bench {

namespace {

/// Three writes at 10, 20 and 30 ns. The last one changes both keys.
const std::vector<key_change> acknowledged_changes{{2, 10, 0}, {3, 20, 1}, {4, 30, 0}, {4, 30, 1}};

watch_log make_complete_watch_log() {
  watch_log out;
  out.end_key = 2;
  out.start_revision = 2;
  out.target_revision = 4;
  out.events = {{2, 15, 0}, {3, 26, 1}, {4, 37, 1}, {4, 37, 0}};
  return out;
}

watch_counts check_log(const watch_log& log) {
  watch_counts out;
  check_watch(out, log, acknowledged_changes, 20, 100);
  return out;
}

TEST(watch_check, passes_if_every_change_arrives_once_and_in_order) {
  const auto found = check_log(make_complete_watch_log());
  EXPECT_TRUE(found.has_no_violations());
  EXPECT_EQ(found.watches, 1u);
  EXPECT_EQ(found.events, 4u);
  EXPECT_EQ(found.events_in_window, 3u);
  EXPECT_EQ(found.latencies.count(), 3u);
  EXPECT_EQ(found.latencies.max(), 7u);
}

TEST(watch_check, counts_missed_events) {
  auto log = make_complete_watch_log();
  log.events.erase(log.events.begin() + 1);
  EXPECT_EQ(check_log(log).missed_events, 1u);
  log.compaction_gaps.push_back({3, 3});
  EXPECT_TRUE(check_log(log).has_no_violations());
  EXPECT_EQ(check_log(log).compaction_gap_count, 1u);
  log.events.pop_back();
  EXPECT_EQ(check_log(log).missed_events, 1u);
}

TEST(watch_check, counts_duplicate_and_reordered_events) {
  auto log = make_complete_watch_log();
  log.events.insert(log.events.begin() + 1, log.events.front());
  EXPECT_EQ(check_log(log).repeated_events, 1u);
  log = make_complete_watch_log();
  std::swap(log.events[0], log.events[1]);
  EXPECT_EQ(check_log(log).repeated_events, 1u);
}

TEST(watch_check, requires_only_watched_keys_and_revisions) {
  auto log = make_complete_watch_log();
  log.end_key = 1;
  log.target_revision = 3;
  log.events = {{2, 15, 0}};
  EXPECT_TRUE(check_log(log).has_no_violations());
  log.events = {{2, 15, 0}, {3, 16, 0}}; // Includes a write with an unknown outcome.
  EXPECT_TRUE(check_log(log).has_no_violations());
}

} // namespace

} // namespace quorate::bench
