#include "runtime/schema/json_output.hpp"

#include "runtime/base/text/hex.hpp"
#include "runtime/base/text/json_text.hpp"
#include "runtime/base/text/utf8.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

namespace quorate::durable {

namespace {

constexpr auto is_plain_ascii = [](unsigned char c) {
  return c >= ' ' && c < 0x80 && c != '"' && c != '\\';
};

/// The characters that have a short escape, and the letters of those escapes.
constexpr std::string_view escaped_characters = "\"\\/\b\f\n\r\t";
constexpr std::string_view escape_letters = R"("\/bfnrt)";

void append_long_escape(std::string& out, char character) {
  out += "\\u00" + base::hex_digits(static_cast<unsigned char>(character));
}

void append_json_escape(std::string& out, char character) {
  if (const auto index = escaped_characters.find(character); index != std::string_view::npos)
    out += {'\\', escape_letters[index]};
  else
    append_long_escape(out, character);
}

std::optional<unsigned> escaped_code_unit(std::string_view text) {
  unsigned unit = 0;
  if (text.size() < 6 || text.substr(0, 2) != "\\u"
      || std::from_chars(text.data() + 2, text.data() + 6, unit, 16).ptr != text.data() + 6)
    return std::nullopt;
  return unit;
}

/// Copies the valid escape at the start of `text`, and returns its size. Many parsers refuse a lone
/// surrogate, so it becomes U+FFFD.
std::size_t copy_json_escape(std::string& out, std::string_view text, bool expands) {
  const auto unit = escaped_code_unit(text);
  if (!unit) {
    if (expands)
      append_long_escape(out, escaped_characters[escape_letters.find(text[1])]);
    else
      out += text.substr(0, 2);
    return 2;
  }
  const bool is_surrogate = (*unit & 0xf800) == 0xd800;
  const bool is_pair = is_surrogate && *unit < 0xdc00
                       && (escaped_code_unit(text.substr(6)).value_or(0) & 0xfc00) == 0xdc00;
  const std::size_t size = is_pair ? 12 : 6;
  out += is_surrogate && !is_pair ? "\\ufffd" : text.substr(0, size);
  return size;
}

void copy_json_value(std::string& out, std::string_view text, bool expands_escapes) {
  for (bool is_in_string = false; !text.empty();) {
    const char next = text.front();
    is_in_string ^= next == '"';
    if (next != '\\' && (is_in_string || static_cast<unsigned char>(next) > ' '))
      out += next;
    text.remove_prefix(next == '\\' ? copy_json_escape(out, text, expands_escapes) : 1);
  }
}

} // namespace

void append_json_string(std::string& out, std::string_view text, bool shows_bytes) {
  out += '"';
  while (!text.empty()) {
    const auto plain = text.substr(
      0, static_cast<std::size_t>(std::ranges::find_if_not(text, is_plain_ascii) - text.begin()));
    out += plain;
    text.remove_prefix(plain.size());
    if (text.empty())
      break;
    const char first = text.front();
    const auto size = base::first_utf8_character(text).size;
    if (size == 0 && !shows_bytes)
      out += "\\ufffd";
    else if (size <= 1)
      append_json_escape(out, first);
    else
      out += text.substr(0, size);
    text.remove_prefix(size == 0 ? 1 : size);
  }
  out += '"';
}

std::string to_stored_json(std::string_view text) {
  std::string out;
  copy_json_value(out, text, true);
  return out;
}

bool append_json_value(std::string& out, std::string_view text) {
  if (!base::check_json_text(text))
    return false;
  copy_json_value(out, text, false);
  return true;
}

} // namespace quorate::durable
