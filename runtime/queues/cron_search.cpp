#include "runtime/queues/cron_search.hpp"

#include "runtime/base/work_meter.hpp"

#include <algorithm>

namespace quorate::queues {

/// Every iteration of a search loop passes through this function.
void cron_search::count_step() noexcept {
  base::measure_work({0, 0, 1});
  if (step_count_ != nullptr)
    ++*step_count_;
}

bool cron_search::matches_day(const cctz::civil_day& day) const {
  if (!cron_.months[static_cast<std::size_t>(day.month())])
    return false;
  const auto number = static_cast<std::size_t>(day.day());
  const auto weekday = static_cast<std::size_t>(weekday_of(day));
  const bool is_day = cron_.days[number]
                      || (cron_.matches_last_day_of_month && (day + 1).day() == 1);
  const bool is_weekday = cron_.weekdays[weekday]
                          || cron_.nth_weekdays[(number - 1) / 7 * 7 + weekday]
                          || (cron_.last_weekdays[weekday] && (day + 7).month() != day.month());
  return cron_.is_day_wildcard || cron_.is_weekday_wildcard ? is_day && is_weekday
                                                            : is_day || is_weekday;
}

/// Returns the following day, or the first day of the next month if this month doesn't match.
cctz::civil_day cron_search::next_candidate_day(const cctz::civil_day& day) const {
  if (cron_.months[static_cast<std::size_t>(day.month())])
    return day + 1;
  return cctz::civil_month{day} + 1;
}

/// Returns the distance to the next matching minute of this hour, or else to the next hour.
std::int64_t cron_search::minutes_to_next_candidate(const cctz::civil_second& local_time) const {
  const bool matches_hour = cron_.hours[static_cast<std::size_t>(local_time.hour())];
  auto minute = matches_hour ? local_time.minute() + 1 : 60;
  while (minute < 60 && !cron_.minutes[static_cast<std::size_t>(minute)])
    ++minute;
  return minute - local_time.minute();
}

/// Returns the day's first occurrence after `after_s`. A later local time never converts to an
/// earlier UTC time, so an hour whose last minute has passed is skipped as a whole.
std::optional<std::int64_t> cron_search::first_on_day(const cctz::civil_day& day,
                                                      std::int64_t after_s) {
  const auto to_utc = [this, day_start = to_epoch_seconds(day)](std::size_t hour,
                                                                std::size_t minute) {
    count_step();
    return zone_.local_to_utc(day_start + static_cast<std::int64_t>(hour * 3'600 + minute * 60));
  };
  for (std::size_t hour = 0; hour < 24; ++hour) {
    if (!cron_.hours[hour] || to_utc(hour, 59) <= after_s)
      continue;
    for (std::size_t minute = 0; minute < 60; ++minute) {
      if (!cron_.minutes[minute])
        continue;
      if (const auto occurrence_s = to_utc(hour, minute); occurrence_s > after_s)
        return occurrence_s;
    }
  }
  return std::nullopt;
}

/// Scans days in local time. The scan has a margin of a day at both ends, in case the clocks
/// change.
std::optional<std::int64_t> cron_search::first_at_fixed_hour(std::int64_t after_s,
                                                             std::int64_t until_s) {
  const auto local_day = [this](std::int64_t utc_s) {
    return cctz::civil_day{to_civil_time(utc_s + zone_.utc_offset_at(utc_s))};
  };
  const auto last_day = local_day(until_s) + 1;
  for (auto day = local_day(after_s) - 1; day <= last_day; day = next_candidate_day(day)) {
    count_step();
    if (const auto found = matches_day(day) ? first_on_day(day, after_s) : std::nullopt)
      return *found <= until_s ? found : std::nullopt;
  }
  return std::nullopt;
}

/// Scans UTC minutes, and skips the days, hours and minutes that don't match.
std::optional<std::int64_t> cron_search::first_at_wildcard_hour(std::int64_t after_s,
                                                                std::int64_t until_s) {
  for (auto candidate_s = after_s / 60 * 60 + 60; candidate_s <= until_s;) {
    count_step();
    const auto offset_s = zone_.utc_offset_at(candidate_s);
    const auto local_time = to_civil_time(candidate_s + offset_s);
    if (const cctz::civil_day day{local_time}; !matches_day(day)) {
      candidate_s = std::max(candidate_s + 60,
                             zone_.local_to_utc(to_epoch_seconds(next_candidate_day(day))));
      continue;
    }
    if (cron_.hours[static_cast<std::size_t>(local_time.hour())]
        && cron_.minutes[static_cast<std::size_t>(local_time.minute())])
      return candidate_s;
    // If the clocks change before the next candidate, approach the change minute by minute.
    const auto next_s = candidate_s + 60 * minutes_to_next_candidate(local_time);
    candidate_s = zone_.utc_offset_at(next_s) == offset_s ? next_s : candidate_s + 60;
  }
  return std::nullopt;
}

std::optional<std::int64_t> cron_search::first_between(std::int64_t after_s, std::int64_t until_s) {
  return cron_.is_hour_wildcard ? first_at_wildcard_hour(after_s, until_s)
                                : first_at_fixed_hour(after_s, until_s);
}

/// Bisects the interval. The probes scan disjoint parts of the interval, and each probe stops at
/// its first occurrence.
std::optional<std::int64_t> cron_search::last_between(std::int64_t after_s, std::int64_t until_s) {
  std::optional<std::int64_t> last;
  while (after_s < until_s) {
    // A minute has room for just one occurrence, so splitting a minute gains nothing.
    const auto middle_s = until_s - after_s > 60 ? after_s + (until_s - after_s) / 2 : after_s;
    if (const auto found = first_between(middle_s, until_s)) {
      last = found;
      after_s = *found;
    } else {
      until_s = middle_s;
    }
  }
  return last;
}

} // namespace quorate::queues
