#include "runtime/queues/time_zone.hpp"

namespace quorate::queues {

int weekday_of(const cctz::civil_second& time) noexcept {
  // cctz counts from Monday.
  return (static_cast<int>(cctz::get_weekday(cctz::civil_day{time})) + 1) % 7;
}

std::int64_t time_zone::utc_offset_at(std::int64_t utc_s) const {
  return zone_.lookup(cctz::time_point<cctz::seconds>{cctz::seconds{utc_s}}).offset;
}

std::int64_t time_zone::local_to_utc(std::int64_t local_s) const {
  return cctz::convert(to_civil_time(local_s), zone_).time_since_epoch().count();
}

} // namespace quorate::queues
