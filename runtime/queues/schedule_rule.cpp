#include "runtime/queues/schedule_rule.hpp"

#include "quorate/option_list.hpp"
#include "runtime/queues/cron_search.hpp"

#include <utility>

namespace quorate::queues {

namespace {

/// How far ahead to search for an occurrence. The rarest rule, February 29 on a given weekday,
/// matches within 40 years.
constexpr int search_days_max = 366 * 41;
/// The shortest interval of a schedule. A shorter interval would amount to a busy loop.
constexpr std::chrono::milliseconds interval_min{1'000};

} // namespace

result<schedule_rule> schedule_rule::parse(std::string_view text, const time_zone_lookup& zones,
                                           std::size_t* step_count) {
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
  if (!out.next_occurrence_after(0, step_count))
    return make_error(errc::invalid_argument, "No date ever matches this schedule.");
  return out;
}

std::optional<std::uint64_t> schedule_rule::next_occurrence_after(std::uint64_t ms,
                                                                  std::size_t* step_count) const {
  if (interval_ms_ > 0)
    return ms + interval_ms_;
  const auto after_s = static_cast<std::int64_t>(ms / 1'000);
  cron_search search{cron_, *zone_, step_count};
  const auto next = search.first_between(after_s, after_s + search_days_max * seconds_per_day);
  return next ? std::optional{static_cast<std::uint64_t>(*next) * 1'000} : std::nullopt;
}

std::uint64_t schedule_rule::last_missed_occurrence(std::uint64_t due_ms, std::uint64_t now_ms,
                                                    std::size_t* step_count) const {
  if (now_ms <= due_ms)
    return due_ms;
  if (interval_ms_ > 0)
    return due_ms + (now_ms - due_ms) / interval_ms_ * interval_ms_;
  cron_search search{cron_, *zone_, step_count};
  const auto last = search.last_between(static_cast<std::int64_t>(due_ms / 1'000),
                                        static_cast<std::int64_t>(now_ms / 1'000));
  return last ? static_cast<std::uint64_t>(*last) * 1'000 : due_ms;
}

} // namespace quorate::queues
