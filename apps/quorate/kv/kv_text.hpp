// Formats and parses keys and values, which may be arbitrary bytes, as text and JSON.
#pragma once

#include "quorate/range.hpp"
#include "quorate/result.hpp"
#include "quorate/txn.hpp"
#include "service/json.hpp"
#include "apps/quorate/command/call.hpp"

#include <cstddef>
#include <iosfwd>
#include <string>
#include <string_view>

namespace quorate::app {

/// Formats `bytes` as one token that `line_reader` can parse, quoted and escaped if necessary.
std::string quote_token(std::string_view bytes);
/// Like `quote_token`, but for the last field of a line, where inner spaces need no quotes.
std::string quote_last_field(std::string_view bytes);

/// Returns `KEY VALUE`, or only `KEY`, followed by a newline.
std::string format_key_value_line(const key_value& x, bool keys_only = false);

/// Returns one line per key, or only the number of keys.
std::string format_range_result(const range_result& x, const range_options& options);

using service::set_bytes_field;
/// Returns the lease id as JSON, or `null` if there is no lease.
json_object lease_json(lease_id x);
json_object to_json_object(const key_value& entry, bool keys_only = false);
json_object to_json_object(const range_result& range, const range_options& options);
json_object to_json_object(const erase_result& x);

/// Splits a line into tokens like a shell: blanks separate tokens, and quotes group them. Within
/// double quotes, `\` starts a JSON escape, or `\xHH` for an arbitrary byte.
class line_reader {
public:
  explicit line_reader(std::string_view line);

  bool at_end() const noexcept {
    return remaining_.empty();
  }
  /// Consumes `text` if the remaining input starts with it.
  bool consume(std::string_view text);
  /// Returns the next token, which ends before a blank or one of `delimiters`. Errors:
  /// `invalid_argument`.
  result<std::string> next_token(std::string_view delimiters = {});

private:
  void skip_blanks();
  result<std::string> read_quoted();

  std::string_view remaining_;
};

/// Reads a whole stream; `name` identifies it in error messages. Errors: `value_too_large` beyond
/// `bytes_max`, `invalid_argument` if the stream can't be read.
result<std::string> read_all(std::istream& in, std::size_t bytes_max, const std::string& name);

} // namespace quorate::app
