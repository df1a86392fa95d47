// Computes the occurrences of a schedule: at an interval, or by cron fields in a time zone.
//
// At a daylight saving transition, a rule with a fixed hour fires once: at the first of two
// repeated hours, or at the transition if the hour is skipped. With `*` as the hour, occurrences
// follow elapsed time.
//
// Thread safety: immutable. Complexity: O(days searched). A function with a `step_count` adds the
// steps of its `cron_search` to that counter.
#pragma once

#include "quorate/result.hpp"
#include "runtime/queues/cron_syntax.hpp"
#include "runtime/queues/time_zone.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::queues {

/// Looks up a time zone by name. Returns null if the name is unknown.
using time_zone_lookup = std::function<std::shared_ptr<const time_zone>(const std::string& name)>;

class schedule_rule {
public:
  /// Parses an interval or cron rule. Fails with `invalid_argument`, whose message gives the cause.
  static result<schedule_rule> parse(std::string_view text, const time_zone_lookup& zones,
                                     std::size_t* step_count = nullptr);

  /// Returns the normalized rule text, as it is saved in the store.
  const std::string& text() const noexcept {
    return text_;
  }
  /// Returns the interval of an `every` rule, or zero for a cron rule.
  std::uint64_t interval_ms() const noexcept {
    return interval_ms_;
  }

  /// Returns the first occurrence after `ms`, if any. Both times are Unix milliseconds.
  std::optional<std::uint64_t> next_occurrence_after(std::uint64_t ms,
                                                     std::size_t* step_count = nullptr) const;
  /// Returns the last occurrence at or before `now_ms`, in the series that starts with the
  /// occurrence at `due_ms`.
  std::uint64_t last_missed_occurrence(std::uint64_t due_ms, std::uint64_t now_ms,
                                       std::size_t* step_count = nullptr) const;

private:
  std::string text_;
  std::uint64_t interval_ms_ = 0;
  cron_fields cron_;
  std::shared_ptr<const time_zone> zone_;
};

} // namespace quorate::queues
