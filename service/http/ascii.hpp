// Compares and splits the text of HTTP headers and URLs.
#pragma once

#include <algorithm>
#include <string_view>

namespace quorate::web {

inline char to_ascii_lower(char x) noexcept {
  return x >= 'A' && x <= 'Z' ? static_cast<char>(x - 'A' + 'a') : x;
}

inline bool equals_ignoring_case(std::string_view a, std::string_view b) noexcept {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](char x, char y) { return to_ascii_lower(x) == to_ascii_lower(y); });
}

inline bool starts_with_ignoring_case(std::string_view text, std::string_view prefix) noexcept {
  return equals_ignoring_case(text.substr(0, prefix.size()), prefix);
}

/// Removes the text up to the first separator from `rest`, and returns it.
inline std::string_view take_until(std::string_view& rest, char separator) noexcept {
  const auto out = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(rest.size(), out.size() + 1));
  return out;
}

inline std::string_view without_blanks_and_quotes(std::string_view text) noexcept {
  constexpr std::string_view ignored = " \t\"";
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(ignored)));
  return text.substr(0, text.find_last_not_of(ignored) + 1);
}

} // namespace quorate::web
