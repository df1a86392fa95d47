// The load program's own look at what watches heard, which needs no history.
#include "bench/kv_load/watches/heard.hpp"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

namespace quorate::bench {

namespace {

/// Three revisions of two keys, the last one of both, written at 10, 20 and 30 ns.
const std::vector<change> written{{2, 10, 0}, {3, 20, 1}, {4, 30, 0}, {4, 30, 1}};

watch_log all_of_it() {
  watch_log out;
  out.to = 2;
  out.first = 2;
  out.until = 4;
  out.events = {{2, 15, 0}, {3, 26, 1}, {4, 37, 1}, {4, 37, 0}};
  return out;
}

watch_counts judged(const watch_log& by) {
  watch_counts out;
  check_watch(out, by, written, 20, 100);
  return out;
}

TEST(what_a_watch_heard, is_good_if_every_change_came_once_and_in_order) {
  const auto found = judged(all_of_it());
  EXPECT_TRUE(found.good());
  EXPECT_EQ(found.watches, 1u);
  EXPECT_EQ(found.events, 4u);
  EXPECT_EQ(found.events_in_window, 3u);
  EXPECT_EQ(found.latencies.count(), 3u);
  EXPECT_EQ(found.latencies.max(), 7u);
}

TEST(what_a_watch_heard, tells_what_was_missed) {
  auto by = all_of_it();
  by.events.erase(by.events.begin() + 1);
  EXPECT_EQ(judged(by).missed, 1u);
  by.compacted.push_back({3, 3});
  EXPECT_TRUE(judged(by).good());
  EXPECT_EQ(judged(by).compacted, 1u);
  by.events.pop_back();
  EXPECT_EQ(judged(by).missed, 1u);
}

TEST(what_a_watch_heard, tells_what_came_again_or_too_late) {
  auto by = all_of_it();
  by.events.insert(by.events.begin() + 1, by.events.front());
  EXPECT_EQ(judged(by).repeated, 1u);
  by = all_of_it();
  std::swap(by.events[0], by.events[1]);
  EXPECT_EQ(judged(by).repeated, 1u);
}

TEST(what_a_watch_heard, needs_only_what_is_watched) {
  auto by = all_of_it();
  by.to = 1;
  by.until = 3;
  by.events = {{2, 15, 0}};
  EXPECT_TRUE(judged(by).good());
  by.events = {{2, 15, 0}, {3, 16, 0}}; // Of a write whose outcome nobody knows.
  EXPECT_TRUE(judged(by).good());
}

} // namespace

} // namespace quorate::bench
