// The syntax of schedule rules. docs/queues.md describes the dialect.
//
// Thread safety: functions without shared state. Complexity: O(length).
#pragma once

#include "quorate/result.hpp"

#include <bitset>
#include <string>
#include <string_view>

namespace quorate::queues {

struct cron_fields {
  std::bitset<64> minutes;
  std::bitset<64> hours;
  std::bitset<64> days;
  std::bitset<64> months;
  std::bitset<64> weekdays; ///< 0 is Sunday.
  /// The cron term `D#N`, the Nth weekday D of the month, sets bit 7 * (N - 1) + D.
  std::bitset<64> nth_weekdays;
  /// The cron term `DL`, the last weekday D of the month, sets bit D.
  std::bitset<64> last_weekdays;
  bool matches_last_day_of_month = false; ///< The day field contains `L`, the month's last day.
  /// Whether the respective field starts with `*`.
  bool is_hour_wildcard = false;
  bool is_day_wildcard = false;
  bool is_weekday_wildcard = false;
  std::string time_zone_name;
};

/// Normalizes a user's rule to `every DURATION` or `cron FIELDS [ZONE]`. Errors:
/// `invalid_argument`.
result<std::string> normalize_schedule_rule(std::string_view text);

/// Parses the part of a canonical rule after `cron`. Errors: `invalid_argument`.
result<cron_fields> parse_cron(std::string_view text);

} // namespace quorate::queues
