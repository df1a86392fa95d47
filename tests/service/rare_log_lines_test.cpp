// What stands in the log of a node that waits, and of requests that took long: all of it, and
// little.
#include "service/rare_log_lines.hpp"

#include <gtest/gtest.h>

namespace quorate::service {

namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

const error no_seed = make_error(errc::unreachable, "n2:7400: Connection refused.");
const error no_leader = make_error(errc::no_leader, "Nobody leads.");

struct a_node_that_waits : testing::Test {
  wait_log_filter lines{seconds{2}};
  wait_log_filter::clock::time_point now;

  /// Looks once a second; how many lines that makes.
  int waits(const error& why, std::chrono::seconds time) {
    int count = 0;
    for (const auto end = now + time; now < end; now += seconds{1})
      count += lines.update(why, now) ? 1 : 0;
    return count;
  }
};

TEST_F(a_node_that_waits, for_a_moment_only_says_nothing) {
  EXPECT_EQ(waits(no_seed, seconds{2}), 0);
  EXPECT_EQ(waits({}, seconds{5}), 0);
}

TEST_F(a_node_that_waits, says_for_what_and_when_it_goes_on) {
  EXPECT_EQ(waits(no_seed, seconds{2}), 0);
  const auto waiting = lines.update(no_seed, now);
  ASSERT_TRUE(waiting);
  EXPECT_EQ(waiting->reason.message, no_seed.message);
  now += seconds{60};
  const auto over = lines.update({}, now);
  ASSERT_TRUE(over);
  EXPECT_EQ(over->reason.code, errc::none);
  EXPECT_EQ(over->waited, seconds{62});
  EXPECT_FALSE(lines.update({}, now));
}

TEST_F(a_node_that_waits, says_it_once_however_long_that_is) {
  EXPECT_EQ(waits(no_seed, hours{24}), 1);
  EXPECT_EQ(waits(no_leader, hours{1}), 1) << "that is another reason";
}

TEST_F(a_node_that_waits, for_this_and_that_in_turn_writes_few_lines) {
  int count = 0;
  for (int i = 0; i < 5'000; ++i)
    count += waits(i % 2 == 0 ? no_seed : no_leader, seconds{1});
  EXPECT_GE(count, 2);
  EXPECT_LE(count, 16) << "in an hour and a half";
}

TEST_F(a_node_that_waits, again_and_again_writes_few_lines) {
  int count = 0;
  for (int i = 0; i < 1'000; ++i)
    count += waits(no_leader, seconds{4}) + waits({}, seconds{1});
  EXPECT_LE(count, 32) << "in an hour and a half";
}

struct a_node_that_is_slow : testing::Test {
  slow_request_log_filter lines;
  slow_request_log_filter::clock::time_point now;
  node_troubles x;

  void adds(std::uint64_t took_ms) {
    slow_request one;
    one.number = ++x.slow_total;
    one.what = "put";
    one.took_ms = took_ms;
    x.slow.push_back(one);
  }
};

TEST_F(a_node_that_is_slow, names_the_slowest_and_counts_the_others) {
  EXPECT_FALSE(lines.update(x, now));
  adds(700);
  adds(1'900);
  adds(900);
  const auto found = lines.update(x, now);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->slowest.took_ms, 1'900u);
  EXPECT_EQ(found->other_count, 2u);
  EXPECT_FALSE(lines.update(x, now + hours{1}));
}

TEST_F(a_node_that_is_slow, writes_few_lines_whatever_the_load) {
  int count = 0;
  std::uint64_t logged = 0;
  for (int i = 0; i < 3'600; ++i, now += seconds{1}) {
    for (int k = 0; k < 10; ++k)
      adds(600);
    x.slow.erase(x.slow.begin(), x.slow.end() - 10);
    if (const auto found = lines.update(x, now)) {
      ++count;
      logged += 1 + found->other_count;
    }
  }
  EXPECT_LE(count, 12) << "in an hour";
  EXPECT_GE(logged, 20'000u);
}

TEST_F(a_node_that_is_slow, says_where_the_time_went) {
  slow_request one;
  one.disk_ms = 400;
  one.quorum_ms = 300;
  EXPECT_STREQ(slowest_part_of(one), "disk");
  one.quorum_ms = 500;
  EXPECT_STREQ(slowest_part_of(one), "quorum");
  one.queue_ms = 600;
  EXPECT_STREQ(slowest_part_of(one), "queue");
}

} // namespace

} // namespace quorate::service
