#include "runtime/base/text/utc.hpp"

#include <cctz/time_zone.h>

namespace quorate::base {

std::string format_utc(std::int64_t unix_s, const char* pattern) {
  return cctz::format(pattern, cctz::time_point<cctz::seconds>{cctz::seconds{unix_s}},
                      cctz::utc_time_zone());
}

std::string format_utc(std::chrono::sys_time<std::chrono::microseconds> time, const char* pattern) {
  return cctz::format(pattern, time, cctz::utc_time_zone());
}

std::optional<exact_time> parse_rfc3339(std::string text) {
  for (auto& each : text)
    each = each == ' ' || each == 't' ? 'T' : each == 'z' ? 'Z' : each;
  cctz::time_point<cctz::seconds> seconds;
  cctz::detail::femtoseconds fraction;
  // The library would also take a year of two digits.
  if (text.size() > 64 || text.find('-', 1) < 4
      || !cctz::detail::parse("%Y-%m-%dT%H:%M:%E*S%Ez", text, cctz::utc_time_zone(), &seconds,
                              &fraction))
    return std::nullopt;
  return exact_time{seconds.time_since_epoch().count(), fraction.count()};
}

} // namespace quorate::base
