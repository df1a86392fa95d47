#include "runtime/queues/schedule_rule.hpp"

#include "quorate/option_list.hpp"

#include <algorithm>
#include <utility>

namespace quorate::queues {

namespace {

/// How far ahead to search for an occurrence. The rarest rule, February 29 on a given weekday,
/// matches within 40 years.
constexpr int search_days_max = 366 * 41;
/// The shortest interval of a schedule. A shorter interval would amount to a busy loop.
constexpr std::chrono::milliseconds interval_min{1'000};

} // namespace

result<schedule_rule> schedule_rule::parse(std::string_view text, const time_zone_lookup& zones) {
  auto canonical = normalize_schedule_rule(text);
  if (!canonical)
    return canonical.error();
  schedule_rule out;
  out.text_ = std::move(*canonical);
  const auto space = out.text_.find(' ');
  const auto rest = std::string_view{out.text_}.substr(space + 1);
  if (out.text_.compare(0, space, "every") == 0) {
    const auto interval = parse_duration(rest);
    if (!interval || *interval < interval_min)
      return make_error(errc::invalid_argument,
                        "A schedule's interval must be at least one second.");
    out.interval_ms_ = static_cast<std::uint64_t>(interval->count());
    return out;
  }
  auto fields = parse_cron(rest);
  if (!fields)
    return fields.error();
  out.cron_ = std::move(*fields);
  const auto& zone = out.cron_.time_zone_name;
  out.zone_ = zone == "UTC" ? std::make_shared<const time_zone>() : zones ? zones(zone) : nullptr;
  if (out.zone_ == nullptr)
    return make_error(errc::invalid_argument,
                      "The time zone '" + zone
                        + "' is unknown: use a name such as Europe/Berlin, and install tzdata on "
                          "this machine and on all members.");
  if (!out.next_occurrence_after(0))
    return make_error(errc::invalid_argument, "No date ever matches this schedule.");
  return out;
}

bool schedule_rule::matches_day(const cctz::civil_second& date) const {
  if (!cron_.months[static_cast<std::size_t>(date.month())])
    return false;
  const cctz::civil_day today{date};
  const auto day = static_cast<std::size_t>(date.day());
  const auto weekday = static_cast<std::size_t>(weekday_of(date));
  const bool is_day = cron_.days[day]
                      || (cron_.matches_last_day_of_month && (today + 1).day() == 1);
  const bool is_weekday = cron_.weekdays[weekday] || cron_.nth_weekdays[(day - 1) / 7 * 7 + weekday]
                          || (cron_.last_weekdays[weekday] && (today + 7).month() != date.month());
  return cron_.is_day_wildcard || cron_.is_weekday_wildcard ? is_day && is_weekday
                                                            : is_day || is_weekday;
}

/// Finds the next occurrence of a fixed-hour rule by scanning days in local time.
std::optional<std::int64_t> schedule_rule::next_fixed_hour_occurrence(std::int64_t after_s) const {
  const auto local = after_s + zone_->utc_offset_at(after_s);
  const cctz::civil_day day{to_civil_time(local)};
  auto start = to_epoch_seconds(day) - seconds_per_day; // Start a day early, in case the clocks
                                                        // were set back.
  for (int i = 0; i < search_days_max; ++i, start += seconds_per_day) {
    if (!matches_day(to_civil_time(start)))
      continue;
    std::optional<std::int64_t> earliest;
    for (std::size_t hour = 0; hour < 24; ++hour)
      for (std::size_t minute = 0; cron_.hours[hour] && minute < 60; ++minute) {
        if (!cron_.minutes[minute])
          continue;
        const auto at = zone_->local_to_utc(
          start + static_cast<std::int64_t>(hour * 3'600 + minute * 60));
        if (at > after_s && (!earliest || at < *earliest))
          earliest = at;
      }
    if (earliest)
      return earliest;
  }
  return std::nullopt;
}

/// Finds the next occurrence by stepping through UTC minutes, skipping days that don't match.
std::optional<std::int64_t> schedule_rule::next_wildcard_hour_occurrence(
  std::int64_t after_s) const {
  const auto until = after_s + std::int64_t{search_days_max} * seconds_per_day;
  for (auto candidate_s = after_s / 60 * 60 + 60; candidate_s < until;) {
    const auto local = candidate_s + zone_->utc_offset_at(candidate_s);
    const auto local_time = to_civil_time(local);
    if (!matches_day(local_time)) {
      candidate_s = std::max(candidate_s + 60,
                             zone_->local_to_utc((local / seconds_per_day + 1) * seconds_per_day));
      continue;
    }
    if (cron_.hours[static_cast<std::size_t>(local_time.hour())]
        && cron_.minutes[static_cast<std::size_t>(local_time.minute())])
      return candidate_s;
    candidate_s += 60;
  }
  return std::nullopt;
}

std::optional<std::uint64_t> schedule_rule::next_occurrence_after(std::uint64_t ms) const {
  if (interval_ms_ > 0)
    return ms + interval_ms_;
  const auto after_s = static_cast<std::int64_t>(ms / 1'000);
  const auto next = cron_.is_hour_wildcard ? next_wildcard_hour_occurrence(after_s)
                                           : next_fixed_hour_occurrence(after_s);
  return next ? std::optional{static_cast<std::uint64_t>(*next) * 1'000} : std::nullopt;
}

std::uint64_t schedule_rule::last_missed_occurrence(std::uint64_t due_ms,
                                                    std::uint64_t now_ms) const {
  if (now_ms <= due_ms)
    return due_ms;
  if (interval_ms_ > 0)
    return due_ms + (now_ms - due_ms) / interval_ms_ * interval_ms_;
  // Searches a growing window before now, so that few occurrences are enumerated.
  for (std::uint64_t back_ms = 60'000; back_ms < now_ms - due_ms; back_ms *= 8) {
    auto last = next_occurrence_after(now_ms - back_ms);
    if (!last || *last > now_ms)
      continue;
    for (auto next = last; next && *next <= now_ms; next = next_occurrence_after(*next))
      last = next;
    return *last;
  }
  auto last = due_ms;
  for (auto next = next_occurrence_after(last); next && *next <= now_ms;
       next = next_occurrence_after(*next))
    last = *next;
  return last;
}

} // namespace quorate::queues
