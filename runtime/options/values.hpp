// Parses and formats option values. Formatted values parse back unchanged.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/option_list.hpp"
#include "quorate/result.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace quorate::options {

/// The option's kind selects the alternative; counts and sizes both use `std::uint64_t`.
using option_value = std::variant<std::string, std::vector<std::string>, std::uint64_t,
                                  std::chrono::milliseconds, bool>;

/// Parses a value from any source. Ignores surrounding whitespace and rejects enclosing quotes.
/// Numbers saturate on overflow, and are left to the range check.
///
/// Errors: `invalid_argument`, with a message meant to follow the quoted value, such as `has no
/// unit (...)`.
result<option_value> parse_value(option_kind kind, std::string_view text);

/// Returns the shortest text that `parse_value` reads as `value`: `250ms`, `128MiB`, `true`.
std::string format_value(option_kind kind, const option_value& value);

/// Formats a value for messages: `250 ms`, `5 min`, `128 MiB`, `65,536`. `parse_value` also accepts
/// durations and sizes in this form, because users copy them.
std::string format_for_message(option_kind kind, const option_value& value);

/// Quotes `text` for a message, truncating it and replacing unprintable characters with `?`.
std::string quote_for_message(std::string_view text);

/// Strips surrounding whitespace, non-breaking spaces, carriage returns and byte order marks.
std::string_view trimmed(std::string_view text) noexcept;
bool ends_with_whitespace(std::string_view text) noexcept;

} // namespace quorate::options
