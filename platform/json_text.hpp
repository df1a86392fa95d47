// Takes JSON text apart without converting its values, so that a value can be stored as it was
// written. Time and memory are linear in the size of the text.
//
// Thread safety: functions without shared state.
#pragma once

#include <quorate/result.hpp>

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::service {

/// Checks that `text` is one JSON value in UTF-8, with at most 128 levels of nesting. Strings may
/// contain lone surrogates. Errors: `invalid_argument`, with the line and the column.
result<void> check_json_text(std::string_view text);

/// Returns `text` without the surrounding whitespace.
std::string_view trim_json_text(std::string_view text);

/// Returns the elements of a checked array, or the keys and values of a checked object in turn.
/// Stops after `count_max` parts.
std::vector<std::string_view> split_json_text(std::string_view container, std::size_t count_max);

/// Decodes a checked string, including its quotes. A lone surrogate becomes three bytes, as in
/// WTF-8, so different strings stay different.
std::string decode_json_string(std::string_view quoted);

} // namespace quorate::service
