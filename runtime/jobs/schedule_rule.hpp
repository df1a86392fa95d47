// When a schedule has its turns: after an interval, or as cron writes it, in a time zone.
//
//   every 15m
//   cron 30 2 * * 1-5 Europe/Berlin       minute, hour, day, month, day of the week (0: Sunday)
//
// In cron's fields, `*`, `5`, `1-5`, `*/15`, `0-30/10` and lists of these with commas; names of
// months and days have three letters. If day and day of the week are both given, one of them is
// enough.
//
// Where the clocks are changed, a turn at a fixed hour comes once a day: when the hour comes for
// the first time, or at the moment that skips it. With `*` as the hour, turns follow real time.
//
// Thread safety: immutable. Complexity: O(days until the next turn).
#pragma once

#include "quorate/result.hpp"
#include "runtime/jobs/time_zone.hpp"

#include <bitset>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::jobs {

/// The zone of that name; null: there is none.
using zone_source = std::function<std::shared_ptr<const time_zone>(const std::string& name)>;

class schedule_rule {
public:
  /// Errors: `invalid_argument`, with what is wrong.
  static result<schedule_rule> parse(std::string_view text, const zone_source& zones);

  /// The text to store for a valid rule: `every 1m30s` becomes `every 90s`, which workers of 0.3.0
  /// can read.
  static std::string portable_text(std::string_view text);

  /// The first turn behind that time, in milliseconds since 1970. None: there is none any more.
  std::optional<std::uint64_t> next_after(std::uint64_t ms) const;
  /// The last turn at or before `now_ms`, counted on from `due_ms`, which is one: the others were
  /// missed.
  std::uint64_t last_missed(std::uint64_t due_ms, std::uint64_t now_ms) const;

private:
  struct cron_fields {
    std::bitset<60> minutes;
    std::bitset<24> hours;
    std::bitset<32> days;
    std::bitset<13> months;
    std::bitset<7> weekdays;
    bool any_hour = false;
    bool any_day = false;
    bool any_weekday = false;
    std::shared_ptr<const time_zone> zone;
  };

  static result<cron_fields> parse_cron(std::string_view text, const zone_source& zones);
  bool has_day(const cctz::civil_second& date) const;
  std::optional<std::int64_t> next_fixed(std::int64_t after_s) const;
  std::optional<std::int64_t> next_in_any_hour(std::int64_t after_s) const;

  std::uint64_t interval_ms_ = 0; ///< 0: `cron_` says when.
  cron_fields cron_;
};

} // namespace quorate::jobs
