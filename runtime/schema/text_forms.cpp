#include "runtime/schema/text_forms.hpp"

#include "quorate/durable/json_types.hpp"
#include "runtime/base/text/utc.hpp"

#include <charconv>
#include <chrono>
#include <limits>
#include <utility>

namespace quorate::durable {

std::string to_text(const time_unit& unit) {
  return std::to_string(unit.numerator) + '/' + std::to_string(unit.denominator) + " s";
}

std::optional<time_unit> unit_of(const layout& type) {
  const auto& detail = type.detail;
  const auto slash = detail.find('/');
  if (type.kind == layout_kind::structure || slash == std::string::npos)
    return std::nullopt;
  time_unit out{0, 0, detail.front() == '@'};
  std::from_chars(detail.data() + (out.is_time ? 1 : 0), detail.data() + slash, out.numerator);
  std::from_chars(detail.data() + slash + 1, detail.data() + detail.size(), out.denominator);
  return out.numerator > 0 && out.denominator > 0 ? std::optional{out} : std::nullopt;
}

bool is_timestamp(const layout& type) noexcept {
  return type.kind == layout_kind::signed_integer && type.detail == fields::timestamp_detail;
}

bool is_blob(const layout& type) noexcept {
  return is_plain_string(type) && type.detail == fields::blob_detail;
}

std::string format_rfc3339(std::int64_t unix_us) {
  const std::chrono::sys_time<std::chrono::microseconds> time{std::chrono::microseconds{unix_us}};
  return base::format_utc(time, "%E4Y-%m-%dT%H:%M:%E*SZ");
}

std::optional<std::int64_t> parse_rfc3339(std::string text, const time_unit& unit) {
  const auto time = base::parse_rfc3339(std::move(text));
  if (!time)
    return std::nullopt;
  __extension__ using wide = __int128;
  const auto units = wide{time->unix_s} * unit.denominator
                     + wide{time->femtoseconds} * unit.denominator / std::femto::den;
  const auto count = units / unit.numerator - (units % unit.numerator < 0 ? 1 : 0);
  using limits = std::numeric_limits<std::int64_t>;
  return count >= limits::min() && count <= limits::max()
           ? std::optional{static_cast<std::int64_t>(count)}
           : std::nullopt;
}

} // namespace quorate::durable
