#include "runtime/schema/text_forms.hpp"

#include "quorate/durable/json_types.hpp"

#include <cctz/time_zone.h>
#include <openssl/evp.h>

#include <charconv>
#include <chrono>
#include <limits>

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
  const cctz::time_point<std::chrono::microseconds> time{std::chrono::microseconds{unix_us}};
  return cctz::format("%E4Y-%m-%dT%H:%M:%E*SZ", time, cctz::utc_time_zone());
}

std::optional<std::int64_t> parse_rfc3339(std::string text, const time_unit& unit) {
  for (auto& each : text)
    each = each == ' ' || each == 't' ? 'T' : each == 'z' ? 'Z' : each;
  cctz::time_point<cctz::seconds> seconds;
  cctz::detail::femtoseconds fraction;
  // The library would also take a year of two digits.
  if (text.size() > 64 || text.find('-', 1) < 4
      || !cctz::detail::parse("%Y-%m-%dT%H:%M:%E*S%Ez", text, cctz::utc_time_zone(), &seconds,
                              &fraction))
    return std::nullopt;
  __extension__ using wide = __int128;
  const auto units = wide{seconds.time_since_epoch().count()} * unit.denominator
                     + wide{fraction.count()} * unit.denominator / std::femto::den;
  const auto count = units / unit.numerator - (units % unit.numerator < 0 ? 1 : 0);
  using limits = std::numeric_limits<std::int64_t>;
  return count >= limits::min() && count <= limits::max()
           ? std::optional{static_cast<std::int64_t>(count)}
           : std::nullopt;
}

std::string encode_base64(std::string_view bytes) {
  std::string out((bytes.size() + 2) / 3 * 4, '\0');
  // The function also writes the string's terminator.
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(out.data()),
                  reinterpret_cast<const unsigned char*>(bytes.data()),
                  static_cast<int>(bytes.size()));
  return out;
}

} // namespace quorate::durable
