// The scalars and errors that the readers of structs and of protobuf messages share.
//
// Thread safety: values, and functions without shared state.
#pragma once

#include "runtime/base/text/base64.hpp"
#include "runtime/base/text/json_text.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::api {

/// A checked JSON value.
using json_text = std::string_view;

inline bool is_json_string(json_text value) {
  return value.front() == '"';
}

inline std::string string_in(json_text value) {
  return base::decode_json_string(value, base::lone_surrogate::replace);
}

inline std::optional<std::string> base64_in(json_text value) {
  return is_json_string(value) ? base::from_lenient_base64(string_in(value)) : std::nullopt;
}

/// Returns the value of an object whose only field has that name, or else an empty text.
inline json_text escaped_in(json_text object, std::string_view name) {
  if (object.front() != '{')
    return {};
  base::json_parts parts{object};
  if (const auto key = parts.next(); key.empty() || string_in(key) != name)
    return {};
  const auto value = parts.next();
  return parts.next().empty() ? value : json_text{};
}

template <class Integer>
std::optional<Integer> parse_integer(std::string_view text) {
  Integer out{};
  const auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), out);
  return code == std::errc{} && end == text.data() + text.size() ? std::optional{out}
                                                                 : std::nullopt;
}

/// Returns whether a JSON number has no fraction. A `double` can't tell, because it rounds.
inline bool is_whole_number(std::string_view number) {
  const auto mantissa = number.substr(0, number.find_first_of("eE"));
  const auto last_digit = mantissa.find_last_of("123456789");
  if (last_digit == mantissa.npos)
    return true;
  const auto point = std::min(mantissa.find('.'), mantissa.size());
  const auto decimal_places = static_cast<long long>(last_digit) - static_cast<long long>(point)
                              + (last_digit < point ? 1 : 0);
  const std::string exponent{number.substr(std::min(mantissa.size() + 1, number.size()))};
  return std::strtoll(exponent.c_str(), nullptr, 10) >= decimal_places;
}

/// Accepts `5`, `5.0`, `5e0` and `"5"`, but no number that its sender may have rounded. With
/// `rounds_up`, also accepts a fraction.
template <class Integer>
std::optional<Integer> integer_in(json_text value, bool rounds_up = false) {
  constexpr double exact_max = 9'007'199'254'740'991.0;
  if (const auto exact = is_json_string(value) ? parse_integer<Integer>(string_in(value))
                                               : parse_integer<Integer>(value))
    return exact;
  const auto real = base::json_number_in(value);
  if (!real || std::abs(*real) > exact_max || (!rounds_up && !is_whole_number(value)))
    return std::nullopt;
  return parse_integer<Integer>(std::to_string(static_cast<std::int64_t>(std::ceil(*real))));
}

/// Why a value doesn't fit its type. Both methods return false.
struct json_problem {
  std::string text; ///< Starts with a verb.
  std::string path; ///< The field that has failed.

  bool set(std::string reason) {
    text = std::move(reason);
    return false;
  }
  /// Prepends a step to the path.
  bool within(const std::string& step) {
    path.insert(0, step.substr(0, base::shown_field_name_bytes_max)
                     + (path.empty() || path.front() == '[' ? "" : "."));
    return false;
  }
};

} // namespace quorate::api
