// The text that times and bytes have in JSON.
//
// Thread safety: functions without shared state. They accept any input.
#pragma once

#include "runtime/schema/layout.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::durable {

/// The unit of a duration or a time, in seconds.
struct time_unit {
  std::int64_t numerator = 1;
  std::int64_t denominator = 1;
  bool is_time = false; ///< The count starts at the Unix epoch.

  long double milliseconds() const noexcept {
    return 1'000.0L * static_cast<long double>(numerator) / static_cast<long double>(denominator);
  }
};

/// Returns text such as `1/1000 s`.
std::string to_text(const time_unit& unit);
/// Returns nothing unless the type is a duration or a time.
std::optional<time_unit> unit_of(const layout& type);
bool is_timestamp(const layout& type) noexcept;
bool is_blob(const layout& type) noexcept;

/// Returns a time in UTC, with as many digits of a second as it needs.
std::string format_rfc3339(std::int64_t unix_us);
/// Returns the count of `unit`, rounded down. Also accepts a space in place of the `T`. Returns
/// nothing for other text, such as a time without an offset, and if the count exceeds 64 bits.
std::optional<std::int64_t> parse_rfc3339(std::string text, const time_unit& unit);

} // namespace quorate::durable
