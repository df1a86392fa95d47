// Calendar arithmetic and time zones for schedules, in whole seconds, using the cctz library.
//
// Thread safety: immutable. Complexity: O(log transitions).
#pragma once

#include <cctz/time_zone.h>

#include <cstdint>

namespace quorate::queues {

inline constexpr std::int64_t seconds_per_day = 86'400;

/// These functions convert between seconds since 1970-01-01 00:00 and a calendar date and time,
/// without applying a time zone.
inline cctz::civil_second to_civil_time(std::int64_t seconds) noexcept {
  return cctz::civil_second{1970} + seconds;
}
inline std::int64_t to_epoch_seconds(const cctz::civil_second& time) noexcept {
  return time - cctz::civil_second{1970};
}

/// Returns the day of the week, where 0 is Sunday, as in cron.
int weekday_of(const cctz::civil_second& time) noexcept;

class time_zone {
public:
  /// Creates the UTC time zone.
  time_zone() = default;
  explicit time_zone(cctz::time_zone zone) : zone_(zone) {}

  /// How far local time is ahead of UTC, in seconds.
  std::int64_t utc_offset_at(std::int64_t utc_s) const;
  /// Converts local time to UTC. A repeated time gives its first occurrence, and a skipped time
  /// gives the moment of the transition.
  std::int64_t local_to_utc(std::int64_t local_s) const;

private:
  cctz::time_zone zone_;
};

} // namespace quorate::queues
