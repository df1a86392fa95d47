// Searches the calendar for the occurrences of cron fields in a time zone. Times are Unix seconds.
//
// Thread safety: not thread-safe. Complexity: O(days searched), however many occurrences they have.
#pragma once

#include "runtime/queues/cron_syntax.hpp"
#include "runtime/queues/time_zone.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace quorate::queues {

class cron_search {
public:
  /// The arguments must outlive the search. `step_count`, unless null, is incremented for each
  /// month, day or time of day that the search examines.
  cron_search(const cron_fields& cron, const time_zone& zone, std::size_t* step_count) noexcept
    : cron_(cron),
      zone_(zone),
      step_count_(step_count) {}

  /// Returns the first occurrence in the interval (`after_s`, `until_s`].
  std::optional<std::int64_t> first_between(std::int64_t after_s, std::int64_t until_s);
  /// Returns the last occurrence in the interval (`after_s`, `until_s`].
  std::optional<std::int64_t> last_between(std::int64_t after_s, std::int64_t until_s);

private:
  void count_step() noexcept;
  bool matches_day(const cctz::civil_day& day) const;
  cctz::civil_day next_candidate_day(const cctz::civil_day& day) const;
  std::int64_t minutes_to_next_candidate(const cctz::civil_second& local_time) const;
  std::optional<std::int64_t> first_on_day(const cctz::civil_day& day, std::int64_t after_s);
  std::optional<std::int64_t> first_at_fixed_hour(std::int64_t after_s, std::int64_t until_s);
  std::optional<std::int64_t> first_at_wildcard_hour(std::int64_t after_s, std::int64_t until_s);

  const cron_fields& cron_;
  const time_zone& zone_;
  std::size_t* step_count_;
};

} // namespace quorate::queues
