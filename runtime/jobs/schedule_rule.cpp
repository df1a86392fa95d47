#include "runtime/jobs/schedule_rule.hpp"

#include "quorate/option_list.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>
#include <vector>

namespace quorate::jobs {

namespace {

/// A leap day that is a given day of the week comes within 40 years.
constexpr int days_looked_at = 366 * 41;
/// An interval below that is a loop, and no schedule.
constexpr std::chrono::milliseconds interval_min{1'000};

constexpr std::array<std::string_view, 12> month_names{"jan", "feb", "mar", "apr", "may", "jun",
                                                       "jul", "aug", "sep", "oct", "nov", "dec"};
constexpr std::array<std::string_view, 7> day_names{"sun", "mon", "tue", "wed",
                                                    "thu", "fri", "sat"};

std::vector<std::string_view> split(std::string_view text, char by) {
  std::vector<std::string_view> out;
  while (!text.empty()) {
    const auto end = std::min(text.find(by), text.size());
    if (end > 0 || by != ' ')
      out.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return out;
}

struct field {
  std::string_view name;
  int lowest = 0;
  int highest = 0;
  const std::string_view* names = nullptr; ///< Of the numbers from `lowest` on.
  std::size_t names_count = 0;
};

std::optional<int> value_in(const field& of, std::string_view text) {
  for (std::size_t i = 0; i < of.names_count; ++i)
    if (text.size() == 3
        && std::equal(text.begin(), text.end(), of.names[i].begin(),
                      [](char a, char b) { return (a | 0x20) == b; }))
      return of.lowest + static_cast<int>(i);
  int out = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), out);
  const bool is_number = read.ec == std::errc{} && read.ptr == text.data() + text.size();
  return is_number && out >= of.lowest && out <= of.highest ? std::optional{out} : std::nullopt;
}

/// `5`, `1-5`, `*` or one of them with a step.
template <class Bits>
bool add_part(Bits& to, const field& of, std::string_view part) {
  const auto slash = part.find('/');
  const auto range = part.substr(0, slash);
  int step = 1;
  if (slash != std::string_view::npos) {
    const auto text = part.substr(slash + 1);
    const auto read = std::from_chars(text.data(), text.data() + text.size(), step);
    if (read.ec != std::errc{} || read.ptr != text.data() + text.size() || step < 1)
      return false;
  }
  const auto dash = range.find('-');
  auto from = range == "*" ? std::optional{of.lowest} : value_in(of, range.substr(0, dash));
  auto to_value = range == "*" ? std::optional{of.highest}
                  : dash != std::string_view::npos
                    ? value_in(of, range.substr(dash + 1))
                    : (slash != std::string_view::npos ? std::optional{of.highest} : from);
  if (!from || !to_value || *to_value < *from)
    return false;
  for (int i = *from; i <= *to_value; i += step)
    to.set(static_cast<std::size_t>(i) % to.size());
  return true;
}

template <class Bits>
result<void> read_field(Bits& to, const field& of, std::string_view text) {
  for (const auto part : split(text, ','))
    if (!add_part(to, of, part))
      return make_error(errc::invalid_argument,
                        "'" + std::string{text} + "' isn't a valid cron " + std::string{of.name}
                          + ": expected " + std::to_string(of.lowest) + " to "
                          + std::to_string(of.highest) + ", *, ranges, steps and lists.");
  return {};
}

} // namespace

result<schedule_rule> schedule_rule::parse(std::string_view text, const zone_source& zones) {
  schedule_rule out;
  const auto blank = text.find(' ');
  const auto kind = text.substr(0, blank);
  const auto rest = blank != std::string_view::npos ? text.substr(blank + 1) : std::string_view{};
  if (kind == "every") {
    const auto interval = parse_duration(rest);
    if (!interval)
      return interval.error();
    if (*interval < interval_min)
      return make_error(errc::invalid_argument,
                        "A schedule's interval must be at least one second.");
    out.interval_ms_ = static_cast<std::uint64_t>(interval->count());
    return out;
  }
  if (kind != "cron")
    return make_error(
      errc::invalid_argument,
      "A schedule must be 'every TIME' or 'cron MINUTE HOUR DAY MONTH WEEKDAY [ZONE]', "
      "not '"
        + std::string{text} + "'.");
  auto fields = parse_cron(rest, zones);
  if (!fields)
    return fields.error();
  out.cron_ = std::move(*fields);
  if (!out.next_after(0))
    return make_error(errc::invalid_argument, "No date ever matches this schedule.");
  return out;
}

std::string schedule_rule::portable_text(std::string_view text) {
  constexpr std::string_view every = "every ";
  if (text.substr(0, every.size()) != every)
    return std::string{text};
  const auto typed = text.substr(every.size());
  const auto interval = parse_duration(typed);
  const auto unit = typed.find_first_not_of("0123456789");
  const bool is_plain = typed.find_first_of("0123456789", unit) == std::string_view::npos;
  return !interval || is_plain ? std::string{text} : std::string{every} + duration_text(*interval);
}

result<schedule_rule::cron_fields> schedule_rule::parse_cron(std::string_view text,
                                                             const zone_source& zones) {
  const auto words = split(text, ' ');
  if (words.size() < 5 || words.size() > 6)
    return make_error(
      errc::invalid_argument,
      "cron needs five fields, MINUTE HOUR DAY MONTH WEEKDAY, and an optional time zone; "
      "the number given is "
        + std::to_string(words.size()) + '.');
  cron_fields out;
  std::bitset<8> weekdays; // 7 is Sunday, too.
  for (const auto& done :
       {read_field(out.minutes, {"minute", 0, 59, nullptr, 0}, words[0]),
        read_field(out.hours, {"hour", 0, 23, nullptr, 0}, words[1]),
        read_field(out.days, {"day", 1, 31, nullptr, 0}, words[2]),
        read_field(out.months, {"month", 1, 12, month_names.data(), 12}, words[3]),
        read_field(weekdays, {"weekday", 0, 7, day_names.data(), 7}, words[4])})
    if (!done)
      return done.error();
  for (std::size_t i = 0; i < weekdays.size(); ++i)
    if (weekdays[i])
      out.weekdays.set(i % 7);
  out.any_hour = words[1].front() == '*';
  out.any_day = words[2].front() == '*';
  out.any_weekday = words[4].front() == '*';
  const std::string zone{words.size() == 6 ? words[5] : "UTC"};
  out.zone = zone == "UTC" ? std::make_shared<const time_zone>() : zones(zone);
  if (out.zone == nullptr)
    return make_error(errc::invalid_argument, "This machine doesn't know the time zone '" + zone
                                                + "'; use a name such as Europe/Berlin.");
  return out;
}

bool schedule_rule::has_day(const cctz::civil_second& date) const {
  if (!cron_.months[static_cast<std::size_t>(date.month())])
    return false;
  const bool is_day = cron_.days[static_cast<std::size_t>(date.day())];
  const bool is_weekday = cron_.weekdays[static_cast<std::size_t>(weekday_of(date))];
  return cron_.any_day || cron_.any_weekday ? is_day && is_weekday : is_day || is_weekday;
}

/// Looks at each day by its clocks.
std::optional<std::int64_t> schedule_rule::next_fixed(std::int64_t after_s) const {
  const auto local = after_s + cron_.zone->offset_at(after_s);
  const cctz::civil_day day{civil_of(local)};
  auto start = seconds_of(day) - day_s; // The clocks may have been set back since.
  for (int i = 0; i < days_looked_at; ++i, start += day_s) {
    if (!has_day(civil_of(start)))
      continue;
    std::optional<std::int64_t> earliest;
    for (std::size_t hour = 0; hour < 24; ++hour)
      for (std::size_t minute = 0; cron_.hours[hour] && minute < 60; ++minute) {
        if (!cron_.minutes[minute])
          continue;
        const auto at = cron_.zone->utc_of(start
                                           + static_cast<std::int64_t>(hour * 3'600 + minute * 60));
        if (at > after_s && (!earliest || at < *earliest))
          earliest = at;
      }
    if (earliest)
      return earliest;
  }
  return std::nullopt;
}

/// Looks at each minute as it passes, on days that may have one.
std::optional<std::int64_t> schedule_rule::next_in_any_hour(std::int64_t after_s) const {
  const auto until = after_s + std::int64_t{days_looked_at} * day_s;
  for (auto at = after_s / 60 * 60 + 60; at < until;) {
    const auto local = at + cron_.zone->offset_at(at);
    const auto shown = civil_of(local);
    if (!has_day(shown)) {
      at = std::max(at + 60, cron_.zone->utc_of((local / day_s + 1) * day_s));
      continue;
    }
    if (cron_.hours[static_cast<std::size_t>(shown.hour())]
        && cron_.minutes[static_cast<std::size_t>(shown.minute())])
      return at;
    at += 60;
  }
  return std::nullopt;
}

std::optional<std::uint64_t> schedule_rule::next_after(std::uint64_t ms) const {
  if (interval_ms_ > 0)
    return ms + interval_ms_;
  const auto after_s = static_cast<std::int64_t>(ms / 1'000);
  const auto next = cron_.any_hour ? next_in_any_hour(after_s) : next_fixed(after_s);
  return next ? std::optional{static_cast<std::uint64_t>(*next) * 1'000} : std::nullopt;
}

std::uint64_t schedule_rule::last_missed(std::uint64_t due_ms, std::uint64_t now_ms) const {
  if (now_ms <= due_ms)
    return due_ms;
  if (interval_ms_ > 0)
    return due_ms + (now_ms - due_ms) / interval_ms_ * interval_ms_;
  // From a day before on, there are few turns, and one at least if any was missed in it.
  for (std::uint64_t back_ms = 86'400'000; back_ms < now_ms - due_ms; back_ms *= 8) {
    auto last = next_after(now_ms - back_ms);
    if (!last || *last > now_ms)
      continue;
    for (auto next = last; next && *next <= now_ms; next = next_after(*next))
      last = next;
    return *last;
  }
  auto last = due_ms;
  for (auto next = next_after(last); next && *next <= now_ms; next = next_after(*next))
    last = *next;
  return last;
}

} // namespace quorate::jobs
