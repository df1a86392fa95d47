// A fast check of JSON's syntax (RFC 8259), which builds no document and explains nothing.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

namespace quorate::base {

inline constexpr int json_depth_max = 128;

inline bool is_json_whitespace(char c) noexcept {
  return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

/// The large arrays and objects of a text, in the order of their opening brackets. They save a
/// reader from scanning the text once for each level of its nesting.
struct json_index {
  static constexpr std::ptrdiff_t container_bytes_min = 512;

  std::vector<std::string_view> containers;
};

/// Returns whether `text` is one JSON value in UTF-8, with at most `json_depth_max` levels, and
/// without a number that may exceed a `double`. Strings may contain lone surrogates. Linear.
/// Fills `index`, unless that is null.
bool is_ordinary_json(std::string_view text, json_index* index = nullptr);

} // namespace quorate::base
