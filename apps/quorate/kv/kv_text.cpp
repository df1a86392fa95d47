#include "apps/quorate/kv/kv_text.hpp"

#include "platform/bounded_read.hpp"
#include "runtime/base/text/hex.hpp"
#include "runtime/base/text/utf8.hpp"
#include "apps/quorate/command/words.hpp"

#include <charconv>
#include <istream>
#include <utility>

namespace quorate::app {

namespace {

constexpr std::string_view blanks = " \t";

std::string quote_and_escape(std::string_view bytes) {
  std::string quoted = "\"";
  // Escape non-ASCII bytes if the input is invalid UTF-8, or contains 0xC2, which may start a C1
  // control character.
  const bool is_text = base::is_utf8(bytes) && bytes.find('\xc2') == std::string_view::npos;
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\')
      (quoted += '\\') += c;
    else if (c == '\n')
      quoted += "\\n";
    else if (byte < 0x20 || byte == 0x7F || (byte >= 0x80 && !is_text))
      quoted += "\\x" + base::hex_digits(byte);
    else
      quoted += c;
  }
  return quoted + '"';
}

/// Returns whether `bytes` is non-empty, printable, and doesn't start with a quote.
bool is_printable_unquoted(std::string_view bytes) {
  return !bytes.empty() && bytes.front() != '"' && bytes.front() != '\''
         && printable(bytes) == bytes;
}

/// Decodes all leading `\u` escapes together, because they may form surrogate pairs.
std::string decode_unicode_escapes(std::string_view text, std::size_t& used) {
  constexpr std::size_t escape = 6;
  std::size_t end = 0;
  while (text.substr(end, 2) == "\\u" && text.size() >= end + escape)
    end += escape;
  const auto read = json_object::parse('"' + std::string{text.substr(0, end)} + '"', nullptr,
                                       false);
  used = read.is_string() ? end : 0;
  return used != 0 ? read.get<std::string>() : std::string{};
}

/// Decodes the escape at the start of `text`. Sets `used` to its length, or to 0 if it is invalid.
std::string decode_escape(std::string_view text, std::size_t& used) {
  static constexpr std::string_view letters = "\"\\/bfnrt";
  static constexpr std::string_view meanings = "\"\\/\b\f\n\r\t";
  used = 0;
  if (text.size() < 2)
    return {};
  if (text[1] == 'u')
    return decode_unicode_escapes(text, used);
  if (text[1] == 'x' && text.size() >= 4) {
    unsigned byte = 0;
    const auto [end, failure] = std::from_chars(text.data() + 2, text.data() + 4, byte, 16);
    used = failure == std::errc{} && end == text.data() + 4 ? 4 : 0;
    return {static_cast<char>(byte)};
  }
  const auto letter = letters.find(text[1]);
  if (letter == std::string_view::npos)
    return {};
  used = 2;
  return {meanings[letter]};
}

quorate::error syntax_error(const std::string& message) {
  return make_error(errc::invalid_argument, message);
}

} // namespace

std::string quote_token(std::string_view bytes) {
  return is_printable_unquoted(bytes) && bytes.find(' ') == std::string_view::npos
           ? std::string{bytes}
           : quote_and_escape(bytes);
}

std::string quote_last_field(std::string_view bytes) {
  return is_printable_unquoted(bytes) && bytes.front() != ' ' && bytes.back() != ' '
           ? std::string{bytes}
           : quote_and_escape(bytes);
}

std::string format_key_value_line(const key_value& x, bool keys_only) {
  return keys_only ? quote_last_field(x.key) + '\n'
                   : quote_token(x.key) + ' ' + quote_last_field(x.value) + '\n';
}

std::string format_range_result(const range_result& x, const range_options& options) {
  if (options.count_only)
    return std::to_string(x.count) + '\n';
  std::string text;
  for (const auto& each : x.entries)
    text += format_key_value_line(each, options.keys_only);
  return text;
}

json_object lease_json(lease_id x) {
  return x ? json_object(lease_text(x)) : json_object{};
}

json_object to_json_object(const key_value& entry, bool keys_only) {
  json_object out;
  set_bytes_field(out, "key", entry.key);
  if (!keys_only)
    set_bytes_field(out, "value", entry.value);
  out["created"] = entry.created.value;
  out["modified"] = entry.modified.value;
  out["version"] = entry.version;
  out["lease"] = lease_json(entry.lease);
  return out;
}

json_object to_json_object(const range_result& range, const range_options& options) {
  auto entries = json_object::array();
  for (const auto& each : range.entries)
    entries.push_back(to_json_object(each, options.keys_only));
  // The total count is unknown if the limit truncated the result.
  return {{"revision", range.at.value},
          {"count", range.more && !options.count_only ? json_object{} : json_object(range.count)},
          {"more", range.more},
          {"entries", std::move(entries)}};
}

json_object to_json_object(const erase_result& x) {
  auto previous = json_object::array();
  for (const auto& each : x.previous)
    previous.push_back(to_json_object(each));
  return {{"revision", x.at.value}, {"count", x.count}, {"previous", std::move(previous)}};
}

// -- line_reader --------------------------------------------------------------------------------------------------

line_reader::line_reader(std::string_view line) : remaining_(line) {
  skip_blanks();
}

void line_reader::skip_blanks() {
  remaining_.remove_prefix(std::min(remaining_.find_first_not_of(blanks), remaining_.size()));
}

bool line_reader::consume(std::string_view text) {
  if (remaining_.substr(0, text.size()) != text)
    return false;
  remaining_.remove_prefix(text.size());
  skip_blanks();
  return true;
}

result<std::string> line_reader::next_token(std::string_view delimiters) {
  if (remaining_.empty())
    return syntax_error("the line is incomplete.");
  const auto until = std::string{blanks} + std::string{delimiters};
  std::string out;
  if (remaining_.front() == '"') {
    auto read = read_quoted();
    if (!read)
      return read;
    out = std::move(*read);
  } else if (remaining_.front() == '\'') {
    const auto end = remaining_.find('\'', 1);
    if (end == std::string_view::npos)
      return syntax_error("a quote isn't closed.");
    out = remaining_.substr(1, end - 1);
    remaining_.remove_prefix(end + 1);
  } else {
    const auto end = std::min(remaining_.find_first_of(until), remaining_.size());
    out = remaining_.substr(0, end);
    remaining_.remove_prefix(end);
  }
  if (!remaining_.empty() && until.find(remaining_.front()) == std::string::npos)
    return syntax_error("a quoted word must be followed by a space, not '" + printable(remaining_)
                        + "'.");
  skip_blanks();
  return out;
}

result<std::string> line_reader::read_quoted() {
  std::string out;
  remaining_.remove_prefix(1);
  while (!remaining_.empty() && remaining_.front() != '"') {
    std::size_t used = 1;
    if (remaining_.front() == '\\')
      out += decode_escape(remaining_, used);
    else
      out += remaining_.front();
    if (used == 0)
      return syntax_error("'" + printable(remaining_.substr(0, 2))
                          + "' isn't a JSON escape or \\xHH.");
    remaining_.remove_prefix(used);
  }
  if (remaining_.empty())
    return syntax_error("a quote isn't closed.");
  remaining_.remove_prefix(1);
  return out;
}

// -- streams ------------------------------------------------------------------------------------------------------

result<std::string> read_all(std::istream& in, std::size_t bytes_max, const std::string& name) {
  auto bytes = platform::read_bounded(in, bytes_max);
  if (!bytes)
    return make_error(errc::invalid_argument, name + " can't be read.");
  if (bytes->size() > bytes_max)
    return make_error(errc::value_too_large,
                      name + " has more than " + std::to_string(bytes_max >> 20U) + " MiB.");
  return std::move(*bytes);
}

} // namespace quorate::app
