// Appends values to JSON text. The text has one line.
//
// Thread safety: functions without shared state.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace quorate::durable {

inline constexpr std::size_t json_bytes_max = std::size_t{64} << 20;

/// A byte that isn't part of a UTF-8 character becomes U+FFFD, or with `shows_bytes` the code point
/// of its number.
void append_json_string(std::string& out, std::string_view text, bool shows_bytes = false);

/// Returns a value without its whitespace, and with each escape in the form `\uXXXX`. Idempotency
/// keys compare these bytes. `base::check_json_text` must have accepted `text`.
std::string to_stored_json(std::string_view text);

/// Checks `text`, and then copies it without its whitespace. Returns false unless `text` is one
/// JSON value in UTF-8, with at most 128 levels of nesting and no number beyond a `double`.
bool append_json_value(std::string& out, std::string_view text);

} // namespace quorate::durable
