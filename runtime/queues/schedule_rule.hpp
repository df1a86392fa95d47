// Computes the occurrences of a schedule: at an interval, or by cron fields in a time zone.
//
// At a daylight saving transition, a rule with a fixed hour fires once: at the first of two
// repeated hours, or at the transition if the hour is skipped. With `*` as the hour, occurrences
// follow elapsed time.
//
// Thread safety: immutable. Complexity: O(days until the next occurrence).
#pragma once

#include "quorate/result.hpp"
#include "runtime/queues/cron_syntax.hpp"
#include "runtime/queues/time_zone.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::queues {

/// Returns the zone of that name, or null.
using time_zone_lookup = std::function<std::shared_ptr<const time_zone>(const std::string& name)>;

class schedule_rule {
public:
  /// Errors: `invalid_argument`, with the cause.
  static result<schedule_rule> parse(std::string_view text, const time_zone_lookup& zones);

  /// The canonical text, which is stored.
  const std::string& text() const noexcept {
    return text_;
  }
  /// Zero for a cron rule.
  std::uint64_t interval_ms() const noexcept {
    return interval_ms_;
  }

  /// The first occurrence after that time, in Unix milliseconds, if there is any.
  std::optional<std::uint64_t> next_occurrence_after(std::uint64_t ms) const;
  /// The last occurrence at or before `now_ms`, counted from the occurrence `due_ms`.
  std::uint64_t last_missed_occurrence(std::uint64_t due_ms, std::uint64_t now_ms) const;

private:
  bool matches_day(const cctz::civil_second& date) const;
  std::optional<std::int64_t> next_fixed_hour_occurrence(std::int64_t after_s) const;
  std::optional<std::int64_t> next_wildcard_hour_occurrence(std::int64_t after_s) const;

  std::string text_;
  std::uint64_t interval_ms_ = 0;
  cron_fields cron_;
  std::shared_ptr<const time_zone> zone_;
};

} // namespace quorate::queues
