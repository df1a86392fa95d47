// Turns the fields of an event into a line of the log.
//
// Thread safety: pure functions.
#pragma once

#include "service/json.hpp"

#include <quorate/service/log.hpp>

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::service {

/// Longer values are cut.
inline constexpr std::size_t log_value_bytes_max = 1'024;

/// `key=value` for each field, or `"key":value` with commas between them. `fields` is an object of
/// text, numbers and booleans. Keys aren't escaped.
std::string log_text(const json& fields, log_format format);

/// Returns a plain word as it is. Puts other text in quotes, and escapes what could end the line or
/// the quotes, or move a terminal's cursor.
std::string log_value(std::string_view text);

/// `a,b,c`: the first 16 of them, and how many more there are.
std::string log_list(const std::vector<std::string>& all);

} // namespace quorate::service
