// Tests that the log filters report every long wait and slow request while limiting the number of
// log lines.
#include "service/log_filters.hpp"

#include <gtest/gtest.h>

namespace quorate::service {

namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

const error seed_unreachable_error = make_error(errc::unreachable, "n2:7400: Connection refused.");
const error no_leader = make_error(errc::no_leader, "Nobody leads.");

struct wait_logging : testing::Test {
  wait_log_filter filter{seconds{2}};
  wait_log_filter::clock::time_point now;

  /// Samples once per second for `time`, and returns the number of lines logged.
  int count_lines(const error& reason, std::chrono::seconds time) {
    int count = 0;
    for (const auto end = now + time; now < end; now += seconds{1})
      count += filter.next_line_to_log(reason, now) ? 1 : 0;
    return count;
  }
};

TEST_F(wait_logging, ignores_short_waits) {
  EXPECT_EQ(count_lines(seed_unreachable_error, seconds{2}), 0);
  EXPECT_EQ(count_lines({}, seconds{5}), 0);
}

TEST_F(wait_logging, reports_the_reason_and_the_end_of_a_wait) {
  EXPECT_EQ(count_lines(seed_unreachable_error, seconds{2}), 0);
  const auto waiting = filter.next_line_to_log(seed_unreachable_error, now);
  ASSERT_TRUE(waiting);
  EXPECT_EQ(waiting->reason.message, seed_unreachable_error.message);
  now += seconds{60};
  const auto over = filter.next_line_to_log({}, now);
  ASSERT_TRUE(over);
  EXPECT_EQ(over->reason.code, errc::none);
  EXPECT_EQ(over->wait_duration, seconds{62});
  EXPECT_FALSE(filter.next_line_to_log({}, now));
}

TEST_F(wait_logging, reports_each_reason_once) {
  EXPECT_EQ(count_lines(seed_unreachable_error, hours{24}), 1);
  EXPECT_EQ(count_lines(no_leader, hours{1}), 1) << "that is another reason";
}

TEST_F(wait_logging, rate_limits_alternating_reasons) {
  int count = 0;
  for (int i = 0; i < 5'000; ++i)
    count += count_lines(i % 2 == 0 ? seed_unreachable_error : no_leader, seconds{1});
  EXPECT_GE(count, 2);
  EXPECT_LE(count, 16) << "in an hour and a half";
}

TEST_F(wait_logging, rate_limits_repeated_waits) {
  int count = 0;
  for (int i = 0; i < 1'000; ++i)
    count += count_lines(no_leader, seconds{4}) + count_lines({}, seconds{1});
  EXPECT_LE(count, 32) << "in an hour and a half";
}

struct slow_request_logging : testing::Test {
  slow_request_log_filter filter;
  slow_request_log_filter::clock::time_point now;
  node_diagnostics diagnostics;

  void add_slow_request(std::uint64_t took_ms) {
    slow_request request;
    request.number = ++diagnostics.slow_total;
    request.what = "put";
    request.took_ms = took_ms;
    diagnostics.slow.push_back(request);
  }
};

TEST_F(slow_request_logging, names_the_slowest_and_counts_the_others) {
  EXPECT_FALSE(filter.next_line_to_log(diagnostics, now));
  add_slow_request(700);
  add_slow_request(1'900);
  add_slow_request(900);
  const auto found = filter.next_line_to_log(diagnostics, now);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->slowest.took_ms, 1'900u);
  EXPECT_EQ(found->other_slow_request_count, 2u);
  EXPECT_FALSE(filter.next_line_to_log(diagnostics, now + hours{1}));
}

TEST_F(slow_request_logging, writes_few_lines_whatever_the_load) {
  int count = 0;
  std::uint64_t logged = 0;
  for (int i = 0; i < 3'600; ++i, now += seconds{1}) {
    for (int k = 0; k < 10; ++k)
      add_slow_request(600);
    diagnostics.slow.erase(diagnostics.slow.begin(), diagnostics.slow.end() - 10);
    if (const auto found = filter.next_line_to_log(diagnostics, now)) {
      ++count;
      logged += 1 + found->other_slow_request_count;
    }
  }
  EXPECT_LE(count, 12) << "in an hour";
  EXPECT_GE(logged, 20'000u);
}

TEST_F(slow_request_logging, names_the_slowest_phase) {
  slow_request request;
  request.disk_ms = 400;
  request.quorum_ms = 300;
  EXPECT_STREQ(slowest_phase_of(request), "disk");
  request.quorum_ms = 500;
  EXPECT_STREQ(slowest_phase_of(request), "quorum");
  request.queue_ms = 600;
  EXPECT_STREQ(slowest_phase_of(request), "queue");
}

} // namespace

} // namespace quorate::service
