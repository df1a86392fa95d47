#include "runtime/queues/schedule_rule.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>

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

TEST(a_rule, is_stored_in_the_syntax_of_0_3_0) {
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
