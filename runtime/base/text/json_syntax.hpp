// A fast check of JSON's syntax (RFC 8259), which allocates nothing and explains nothing.
#pragma once

#include <string_view>

namespace quorate::base {

inline constexpr int json_depth_max = 128;

inline bool is_json_whitespace(char c) noexcept {
  return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

/// Returns whether `text` is one JSON value in UTF-8, with at most `json_depth_max` levels, and
/// without a number that may exceed a `double`. Strings may contain lone surrogates. Linear.
bool is_ordinary_json(std::string_view text) noexcept;

} // namespace quorate::base
