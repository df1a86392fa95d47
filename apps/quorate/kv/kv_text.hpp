// Keys and values, which may be any bytes, on lines and in JSON. Pure.
#pragma once

#include "quorate/range.hpp"
#include "quorate/result.hpp"
#include "quorate/txn.hpp"
#include "apps/quorate/command/call.hpp"

#include <cstddef>
#include <iosfwd>
#include <string>
#include <string_view>

namespace quorate::app {

/// As one word of a line, which `line_reader` reads back: in double quotes, with escapes, if it
/// isn't one by itself.
std::string quote_token(std::string_view bytes);
/// The same for what has the rest of a line to itself, so that blanks part nothing.
std::string quote_last_field(std::string_view bytes);

/// `KEY VALUE`, or `KEY` alone, and the end of the line.
std::string line_of(const key_value& x, bool keys_only = false);

/// A line for each key, or how many there are.
std::string text_of(const range_result& x, const range_options& options);

/// JSON is UTF-8: bytes that aren't stand in base64, and say so.
void set_bytes_field(json_object& into, const std::string& name, std::string_view bytes);
/// `null` for none.
json_object lease_json(lease_id x);
json_object object_of(const key_value& entry, bool keys_only = false);
json_object object_of(const range_result& range, const range_options& options);
json_object object_of(const erase_result& x);

/// Reads words as a shell has them: blanks part them, and quotes keep them together. Within double
/// quotes a `\` begins an escape of JSON, or `\xHH`, which is any byte.
class line_reader {
public:
  explicit line_reader(std::string_view line);

  bool at_end() const noexcept {
    return remaining_.empty();
  }
  /// Takes exactly that, if it comes next.
  bool consume(std::string_view text);
  /// The next word, which ends before a blank or one of `ends`. Errors: `invalid_argument`.
  result<std::string> next_token(std::string_view delimiters = {});

private:
  void skip_blanks();
  result<std::string> read_quoted();

  std::string_view remaining_;
};

/// All of a stream. Errors: `value_too_large` beyond `bytes_max`, `invalid_argument` if it can't be
/// read; `name` stands in the sentence.
result<std::string> read_all(std::istream& in, std::size_t bytes_max, const std::string& name);

} // namespace quorate::app
