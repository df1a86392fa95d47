#include "runtime/schema/json_output.hpp"

#include "runtime/base/utf8.hpp"

#include <algorithm>
#include <charconv>
#include <locale>
#include <optional>
#include <sstream>

namespace quorate::durable {

namespace {

void append_json_escape(std::string& out, char character) {
  constexpr const char* hex = "0123456789abcdef";
  const auto byte = static_cast<unsigned char>(character);
  out += {'\\', 'u', '0', '0', hex[byte >> 4], hex[byte & 15]};
}

std::optional<unsigned> escaped_code_unit(std::string_view text) {
  unsigned unit = 0;
  if (text.size() < 6 || text.substr(0, 2) != "\\u"
      || std::from_chars(text.data() + 2, text.data() + 6, unit, 16).ptr != text.data() + 6)
    return std::nullopt;
  return unit;
}

bool fits_double(const std::string& number) {
  if (number.size() < 300 && number.find_first_of("eE") == number.npos)
    return true;
  std::istringstream in{number};
  in.imbue(std::locale::classic());
  double value = 0;
  return !(in >> value).fail();
}

// NOLINTBEGIN(misc-no-recursion): up to `levels_left`.

struct json_copier {
  std::string_view in;
  std::string& out;

  bool copy_value(int levels_left) {
    skip_whitespace();
    const bool is_valid = copy("{")   ? copy_parts("}", levels_left)
                          : copy("[") ? copy_parts("]", levels_left)
                          : copy("\"")
                            ? copy_rest_of_string()
                            : copy("true") || copy("false") || copy("null") || copy_number();
    skip_whitespace();
    return is_valid;
  }

  bool copy_parts(std::string_view end, int levels_left) {
    if (levels_left == 0)
      return false;
    skip_whitespace();
    if (copy(end))
      return true;
    do {
      if (end == "}" && !(copy_value(0) && out.back() == '"' && copy(":")))
        return false;
      if (!copy_value(levels_left - 1))
        return false;
    } while (copy(","));
    return copy(end);
  }

  bool copy_rest_of_string() {
    while (!in.empty() && static_cast<unsigned char>(in.front()) >= ' ' && in.front() != '"')
      if (in.front() == '\\' ? !copy_escape() : !copy(in.substr(0, 1)))
        return false;
    return copy("\"");
  }

  bool copy_escape() {
    const auto index = in.size() < 2 ? in.npos : std::string_view{R"("\/bfnrt)"}.find(in[1]);
    if (index == in.npos)
      return copy_code_point();
    append_json_escape(out, "\"\\/\b\f\n\r\t"[index]);
    in.remove_prefix(2);
    return true;
  }

  /// Many parsers refuse a lone surrogate, so it becomes U+FFFD.
  bool copy_code_point() {
    const auto unit = escaped_code_unit(in);
    if (!unit)
      return false;
    if (*unit < 0xd800 || *unit > 0xdfff)
      return copy(in.substr(0, 6));
    if (*unit < 0xdc00 && (escaped_code_unit(in.substr(6)).value_or(0) & 0xfc00) == 0xdc00)
      return copy(in.substr(0, 12));
    out += "\\ufffd";
    in.remove_prefix(6);
    return true;
  }

  bool copy_number() {
    const auto start = out.size();
    const auto copy_digits = [this] { return copy_all_of("0123456789") > 0; };
    return copy_all_of("-") <= 1 && (copy("0") || copy_digits()) && (!copy(".") || copy_digits())
           && (!(copy("e") || copy("E")) || (copy_all_of("+-") <= 1 && copy_digits()))
           && fits_double(out.substr(start));
  }

  bool copy(std::string_view expected) {
    if (in.substr(0, expected.size()) != expected)
      return false;
    out += expected;
    in.remove_prefix(expected.size());
    return true;
  }

  std::size_t copy_all_of(std::string_view characters) {
    const auto run = in.substr(0, in.find_first_not_of(characters));
    copy(run);
    return run.size();
  }

  void skip_whitespace() {
    in.remove_prefix(std::min(in.find_first_not_of(" \t\r\n"), in.size()));
  }
};

// NOLINTEND(misc-no-recursion)

} // namespace

void append_json_string(std::string& out, std::string_view text, bool shows_bytes) {
  out += '"';
  while (!text.empty()) {
    const auto size = base::utf8_character_length(text);
    const char first = text.front();
    if (size == 0 && !shows_bytes)
      out += "\\ufffd";
    else if (size == 0 || static_cast<unsigned char>(first) < ' ' || first == '"' || first == '\\')
      append_json_escape(out, first);
    else if (size == 1)
      out += first;
    else
      out += text.substr(0, size);
    text.remove_prefix(size == 0 ? 1 : size);
  }
  out += '"';
}

bool append_json_value(std::string& out, std::string_view text) {
  json_copier copier{text, out};
  return base::is_utf8(text) && copier.copy_value(128) && copier.in.empty();
}

} // namespace quorate::durable
