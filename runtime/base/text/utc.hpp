// Formats and parses times.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/export.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace quorate::base {

/// `pattern` has the conversions of `strftime`, and those of cctz, such as `%E3S` for seconds with
/// three decimals. The default gives `2026-11-27T05:37:00Z`.
QUORATE_EXPORT std::string format_utc(std::int64_t unix_s,
                                      const char* pattern = "%Y-%m-%dT%H:%M:%SZ");
QUORATE_EXPORT std::string format_utc(std::chrono::sys_time<std::chrono::microseconds> time,
                                      const char* pattern);

struct exact_time {
  std::int64_t unix_s = 0;
  std::int64_t femtoseconds = 0; ///< After `unix_s`.
};

/// Also accepts a space in place of the `T`. Returns nothing for a time without an offset.
QUORATE_EXPORT std::optional<exact_time> parse_rfc3339(std::string text);

} // namespace quorate::base
