#include "runtime/queues/schedule_rule.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace quorate::queues {
namespace {

std::shared_ptr<const time_zone> load_system_time_zone(const std::string& name) {
  cctz::time_zone zone;
  return cctz::load_time_zone(name, &zone) ? std::make_shared<const time_zone>(zone) : nullptr;
}

/// Formats the rule's next three occurrences after midnight UTC of the day `after`, or returns the
/// parse error.
std::string next_three_occurrences(const std::string& text,
                                   cctz::civil_day after = cctz::civil_day{2027, 1, 1}) {
  const auto rule = schedule_rule::parse(text, load_system_time_zone);
  if (!rule)
    return rule.error().message;
  std::string out;
  auto ms = static_cast<std::uint64_t>(to_epoch_seconds(after)) * 1'000;
  for (int i = 0; i < 3; ++i) {
    ms = rule->next_occurrence_after(ms).value();
    const cctz::time_point<cctz::seconds> at{cctz::seconds{ms / 1'000}};
    out += cctz::format(i == 0 ? "%m-%d %H:%M" : ", %m-%d %H:%M", at, cctz::utc_time_zone());
  }
  return out;
}

TEST(a_rule, is_stored_in_a_normal_form) {
  for (const auto& [typed, stored] :
       {std::pair{"@daily", "cron 0 0 * * *"},
        {"cron @Weekly Asia/Tokyo", "cron 0 0 * * 0 Asia/Tokyo"},
        {" 0\t7  * *\t1-5\r\n", "cron 0 7 * * 1-5"},
        {"CRON_TZ=Europe/Berlin 0 7 ? * MON", "cron 0 7 * * MON Europe/Berlin"},
        {"0 22-2 * * sat-sun", "cron 0 22,23,0,1,2 * * 6,0"},
        {"0 0 29-L nov-feb/2 *", "cron 0 0 29,30,31 11,1 *"},
        {"@every 1m30s", "every 90s"},
        {"every 60s", "every 60s"}})
    EXPECT_EQ(normalize_schedule_rule(typed).value(), stored);
}

TEST(a_rule, names_last_days_and_numbered_weekdays) {
  EXPECT_EQ(next_three_occurrences("0 6 L * *"), "01-31 06:00, 02-28 06:00, 03-31 06:00");
  EXPECT_EQ(next_three_occurrences("0 6 * * 5L"), "01-29 06:00, 02-26 06:00, 03-26 06:00");
  EXPECT_EQ(next_three_occurrences("0 6 * * L5"), next_three_occurrences("0 6 * * 5L"));
  EXPECT_EQ(next_three_occurrences("0 6 ? * tue#2"), "01-12 06:00, 02-09 06:00, 03-09 06:00");
}

TEST(a_rule, matches_day_or_weekday_unless_one_starts_with_a_star) {
  EXPECT_EQ(next_three_occurrences("0 6 2 * mon"), "01-02 06:00, 01-04 06:00, 01-11 06:00");
  EXPECT_EQ(next_three_occurrences("0 6 */2 * mon"), "01-11 06:00, 01-25 06:00, 02-01 06:00");
}

TEST(a_rule, with_a_huge_step_keeps_its_first_value) {
  EXPECT_EQ(next_three_occurrences("59/2147483647 * * * *"),
            "01-01 00:59, 01-01 01:59, 01-01 02:59");
}

TEST(a_rule, fires_once_a_day_when_the_clocks_change) {
  EXPECT_EQ(next_three_occurrences("30 2 * * * Europe/Berlin", cctz::civil_day{2027, 3, 27}),
            "03-27 01:30, 03-28 01:00, 03-29 00:30");
  EXPECT_EQ(next_three_occurrences("30 2 * * * Europe/Berlin", cctz::civil_day{2027, 10, 30}),
            "10-30 00:30, 10-31 00:30, 11-01 01:30");
}

std::uint64_t midnight_utc_ms(cctz::civil_day day) {
  return static_cast<std::uint64_t>(to_epoch_seconds(day)) * 1'000;
}

/// Lists the occurrences in (`from_s`, `to_s`] by testing every minute. The rule must restrict only
/// minutes, hours and days of the month.
std::vector<std::uint64_t> occurrences_by_minute(const cron_fields& cron, const time_zone& zone,
                                                 std::int64_t from_s, std::int64_t to_s) {
  std::vector<std::uint64_t> out;
  for (auto time_s = from_s - seconds_per_day; time_s <= to_s + seconds_per_day; time_s += 60) {
    const auto utc_s = cron.is_hour_wildcard ? time_s : zone.local_to_utc(time_s);
    const auto local = to_civil_time(cron.is_hour_wildcard ? time_s + zone.utc_offset_at(time_s)
                                                           : time_s);
    const auto utc_ms = static_cast<std::uint64_t>(utc_s) * 1'000;
    if (utc_s > from_s && utc_s <= to_s && cron.days[static_cast<std::size_t>(local.day())]
        && cron.hours[static_cast<std::size_t>(local.hour())]
        && cron.minutes[static_cast<std::size_t>(local.minute())]
        && (out.empty() || out.back() != utc_ms))
      out.push_back(utc_ms);
  }
  return out;
}

TEST(a_rule, finds_the_same_occurrences_as_a_scan_of_every_minute) {
  // The clocks change by an hour, by half an hour, at midnight, at 2:45, and by a whole day.
  for (const auto& [zone, day] : {std::pair{"Europe/Berlin", cctz::civil_day{2027, 3, 28}},
                                  {"Europe/Berlin", cctz::civil_day{2027, 10, 31}},
                                  {"Australia/Lord_Howe", cctz::civil_day{2024, 4, 7}},
                                  {"Australia/Lord_Howe", cctz::civil_day{2024, 10, 6}},
                                  {"America/Santiago", cctz::civil_day{2024, 4, 7}},
                                  {"America/Santiago", cctz::civil_day{2024, 9, 8}},
                                  {"Pacific/Chatham", cctz::civil_day{2024, 9, 29}},
                                  {"Pacific/Apia", cctz::civil_day{2011, 12, 30}}})
    for (const std::string fields :
         {"10,50 * * * * ", "50 */3 */2 * * ", "*/7 0-3,23 * * * ", "30 2 2-30/2 * * "}) {
      SCOPED_TRACE(fields + zone);
      const auto rule = schedule_rule::parse(fields + zone, load_system_time_zone).value();
      const auto start_ms = midnight_utc_ms(day - 3);
      const auto expected = occurrences_by_minute(
        parse_cron(fields + zone).value(), *load_system_time_zone(zone), to_epoch_seconds(day - 3),
        to_epoch_seconds(day + 3));
      ASSERT_FALSE(expected.empty());
      auto previous_ms = start_ms;
      for (const auto occurrence_ms : expected) {
        ASSERT_EQ(rule.next_occurrence_after(previous_ms), occurrence_ms);
        ASSERT_EQ(rule.last_missed_occurrence(start_ms, occurrence_ms - 1), previous_ms);
        ASSERT_EQ(rule.last_missed_occurrence(start_ms, occurrence_ms), occurrence_ms);
        previous_ms = occurrence_ms;
      }
    }
}

TEST(a_rule, catches_up_in_few_steps_however_many_occurrences_were_missed) {
  const auto now_ms = midnight_utc_ms(cctz::civil_day{2027, 12, 20});
  for (const auto& [text, day_after_last] :
       {std::pair{"* * * 1-6 *", cctz::civil_day{2027, 7, 1}},
        {"* 0-23 * 1-6 *", cctz::civil_day{2027, 7, 1}},
        {"* 0-23 * 1,2 * Europe/London", cctz::civil_day{2027, 3, 1}},
        {"* * 29 2 * Europe/London", cctz::civil_day{2024, 3, 1}},
        {"* * 29 2 */7", cctz::civil_day{2004, 3, 1}}}) {
    const auto rule = schedule_rule::parse(text, load_system_time_zone).value();
    std::size_t steps = 0;
    EXPECT_EQ(rule.last_missed_occurrence(60'000, now_ms, &steps),
              midnight_utc_ms(day_after_last) - 60'000)
      << text;
    EXPECT_LT(steps, 3'000U) << text;
  }
}

TEST(a_rule, reports_why_it_is_invalid) {
  for (const auto& [typed, cause] : {std::pair{"0 */5 * * * *", "seconds"},
                                     {"0 0 12 * * MON", "seconds"},
                                     {"0 0 15W * *", "nearest weekday"},
                                     {"@reboot", "@daily"},
                                     {"0 0 30 2 *", "No date"},
                                     {"0 0 * * 5#6", "weekday"},
                                     {"0 24 * * *", "hour"},
                                     {"0 0 * * * Mars/Olympus", "Mars/Olympus"},
                                     {"TZ=UTC 0 0 * * * UTC", "twice"},
                                     {"every 10ms", "one second"},
                                     {"", "five cron fields"}})
    EXPECT_NE(next_three_occurrences(typed).find(cause), std::string::npos)
      << next_three_occurrences(typed);
}

} // namespace
} // namespace quorate::queues
