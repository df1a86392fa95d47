#include "tests/queues/fake_leader.hpp"

#include <gtest/gtest.h>

namespace quorate::queues {
namespace {

class a_schedule : public ::testing::Test {
protected:
  void put_schedule(schedule_record record, const std::string& name = "tick") {
    record.due_ms += leader.wall_ms;
    leader.write({{}, {put(leader.keys.schedule_key(name), to_text(record))}, {}});
  }
  /// Advances time while a worker without free slots polls. Returns the number of waiting jobs.
  std::uint64_t run_and_count_jobs(std::uint64_t ms) {
    for (const auto until = leader.now_ms + ms; leader.now_ms < until;)
      leader.poll_and_wait(worker);
    return leader.summary().ready_jobs + leader.summary().delayed_jobs;
  }

  fake_leader leader;
  kv::poll_request worker = leader.new_worker("w", 0);
};

TEST_F(a_schedule, waits_for_a_worker_and_then_catches_up_on_the_last_or_all_occurrences) {
  put_schedule({10'000, "every 10s", false, false, 0, "x"}, "last");
  put_schedule({10'000, "every 10s", true, false, 0, "x"}, "all");
  const auto third_ms = leader.wall_ms + 30'000;
  leader.run_for(35'000);
  EXPECT_EQ(leader.summary().ready_jobs, 0U);
  EXPECT_EQ(run_and_count_jobs(1), 4U);
  EXPECT_TRUE(leader.has_key(leader.keys.waiting_key(scheduled_job_name("last", third_ms))));
}

TEST_F(a_schedule, waits_in_a_copy_until_its_queue_is_resumed) {
  leader.write({{}, {put(leader.keys.paused_key(), std::string{pause_with_schedules})}, {}});
  put_schedule({10'000, "every 10s", false, false, 0, "x"});
  EXPECT_EQ(run_and_count_jobs(35'000), 0U);
  leader.write({{}, {erase(leader.keys.paused_key())}, {}});
  EXPECT_EQ(run_and_count_jobs(1), 1U);
}

TEST_F(a_schedule, skips_occurrences_while_an_earlier_job_is_unfinished) {
  const auto first_ms = leader.wall_ms + 1'000;
  put_schedule({1'000, "every 1s", false, true, 0, "x"});
  EXPECT_EQ(run_and_count_jobs(5'000), 1U);
  leader.write({{}, {erase(leader.keys.waiting_key(scheduled_job_name("tick", first_ms)))}, {}});
  EXPECT_EQ(run_and_count_jobs(2'000), 1U);
}

TEST_F(a_schedule, does_not_repeat_a_completed_occurrence) {
  leader.write(
    {{}, {put(leader.keys.done_key(scheduled_job_name("tick", leader.wall_ms)), {})}, {}});
  put_schedule({0, "every 1h", false, false, 0, "x"});
  EXPECT_EQ(run_and_count_jobs(2'000), 0U);
}

TEST_F(a_schedule, keeps_firing_after_a_clock_was_a_year_ahead) {
  constexpr std::uint64_t year_ms = 365 * 86'400'000ULL;
  put_schedule({60'000, "cron * * * * *", false, false, 0, "x"});
  leader.wall_ms += year_ms;
  const auto early = run_and_count_jobs(1);
  ASSERT_EQ(early, 1U);
  leader.wall_ms -= year_ms;
  EXPECT_EQ(run_and_count_jobs(180'000), early + 3);
  EXPECT_NE(leader.summary().schedule_problem.find("clock"), std::string::npos);
}

TEST_F(a_schedule, is_not_rewound_by_a_clock_that_is_behind) {
  put_schedule({10'000, "every 10s", true, false, 0, "x"});
  const auto stored = leader.value_of(leader.keys.schedule_key("tick"));
  leader.wall_ms -= 86'400'000;
  EXPECT_EQ(run_and_count_jobs(20'000), 2U);
  EXPECT_EQ(leader.value_of(leader.keys.schedule_key("tick")), stored);
}

TEST_F(a_schedule, reports_a_missing_time_zone_and_a_full_store) {
  put_schedule({0, "cron * * * * * Europe/Berlin", false, false, 0, "x"}, "berlin");
  EXPECT_NE(leader.poll_and_wait(worker).schedule_problem.find("Europe/Berlin"), std::string::npos);
  leader.write({{}, {erase(leader.keys.schedule_key("berlin"))}, {}});
  leader.is_store_full = true;
  put_schedule({0, "every 1h", false, false, 0, "x"});
  EXPECT_EQ(run_and_count_jobs(2'000), 0U);
  EXPECT_NE(leader.summary().schedule_problem.find("full"), std::string::npos);
  leader.is_store_full = false;
  EXPECT_EQ(run_and_count_jobs(2'000), 1U);
  EXPECT_EQ(leader.summary().schedule_problem, "");
}

TEST_F(a_schedule, fires_beside_many_others_with_the_largest_values) {
  const std::string value(limits::job_bytes_max, 'v');
  for (int i = 0; i < 200; ++i)
    put_schedule({0, "every 1h", false, false, 0, i < 12 ? std::string_view{value} : "x"},
                 std::to_string(i));
  EXPECT_EQ(run_and_count_jobs(1), 200U);
  EXPECT_GE(leader.proposed_entry_count, 6U);
}

} // namespace
} // namespace quorate::queues
