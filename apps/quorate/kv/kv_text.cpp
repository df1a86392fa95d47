#include "apps/quorate/kv/kv_text.hpp"

#include "web/base64.hpp"
#include "apps/quorate/command/words.hpp"

#include <charconv>
#include <istream>

namespace quorate::app {

namespace {

constexpr std::string_view blanks = " \t";

std::string in_double_quotes(std::string_view bytes) {
  static constexpr char digits[] = "0123456789abcdef";
  std::string quoted = "\"";
  // Text keeps its letters; of other bytes nobody knows which belong together.
  const bool is_text = is_utf8(bytes) && bytes.find('\xc2') == std::string_view::npos;
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\')
      (quoted += '\\') += c;
    else if (c == '\n')
      quoted += "\\n";
    else if (byte < 0x20 || byte == 0x7F || (byte >= 0x80 && !is_text))
      ((quoted += "\\x") += digits[byte >> 4U]) += digits[byte & 0xFU];
    else
      quoted += c;
  }
  return quoted + '"';
}

/// Whether it is a word that a terminal shows as it is, and `line_reader` reads as it is shown.
bool is_plain(std::string_view bytes) {
  return !bytes.empty() && bytes.front() != '"' && bytes.front() != '\''
         && printable(bytes) == bytes;
}

/// The bytes of the `\u` escapes at the front, which come in pairs for some characters.
std::string characters_at(std::string_view text, std::size_t& used) {
  constexpr std::size_t escape = 6;
  std::size_t end = 0;
  while (text.substr(end, 2) == "\\u" && text.size() >= end + escape)
    end += escape;
  const auto read = json_object::parse('"' + std::string{text.substr(0, end)} + '"', nullptr,
                                       false);
  used = read.is_string() ? end : 0;
  return used != 0 ? read.get<std::string>() : std::string{};
}

/// What an escape at the front stands for; `used` is 0 if it is none.
std::string unescaped(std::string_view text, std::size_t& used) {
  static constexpr std::string_view letters = "\"\\/bfnrt";
  static constexpr std::string_view meanings = "\"\\/\b\f\n\r\t";
  used = 0;
  if (text.size() < 2)
    return {};
  if (text[1] == 'u')
    return characters_at(text, used);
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

quorate::error misspelt(const std::string& sentence) {
  return make_error(errc::invalid_argument, sentence);
}

} // namespace

std::string word_of(std::string_view bytes) {
  return is_plain(bytes) && bytes.find(' ') == std::string_view::npos ? std::string{bytes}
                                                                      : in_double_quotes(bytes);
}

std::string rest_of_line(std::string_view bytes) {
  return is_plain(bytes) && bytes.front() != ' ' && bytes.back() != ' ' ? std::string{bytes}
                                                                        : in_double_quotes(bytes);
}

std::string line_of(const key_value& x, bool keys_only) {
  return keys_only ? rest_of_line(x.key) + '\n'
                   : word_of(x.key) + ' ' + rest_of_line(x.value) + '\n';
}

std::string text_of(const range_result& x, const range_options& how) {
  if (how.count_only)
    return std::to_string(x.count) + '\n';
  std::string text;
  for (const auto& each : x.entries)
    text += line_of(each, how.keys_only);
  return text;
}

void put_bytes(json_object& into, const std::string& name, std::string_view bytes) {
  const bool plain = is_utf8(bytes);
  into[name] = plain ? std::string{bytes} : web::to_base64(bytes);
  into[name + "_encoding"] = plain ? "utf-8" : "base64";
}

json_object lease_json(lease_id x) {
  return x ? json_object(lease_text(x)) : json_object{};
}

json_object object_of(const key_value& x, bool keys_only) {
  json_object out;
  put_bytes(out, "key", x.key);
  if (!keys_only)
    put_bytes(out, "value", x.value);
  out["created"] = x.created.value;
  out["modified"] = x.modified.value;
  out["version"] = x.version;
  out["lease"] = lease_json(x.lease);
  return out;
}

json_object object_of(const range_result& x, const range_options& how) {
  auto entries = json_object::array();
  for (const auto& each : x.entries)
    entries.push_back(object_of(each, how.keys_only));
  // How many there are in all isn't known if the limit left some out.
  return {{"revision", x.at.value},
          {"count", x.more && !how.count_only ? json_object{} : json_object(x.count)},
          {"more", x.more},
          {"entries", std::move(entries)}};
}

json_object object_of(const erase_result& x) {
  auto previous = json_object::array();
  for (const auto& each : x.previous)
    previous.push_back(object_of(each));
  return {{"revision", x.at.value}, {"count", x.count}, {"previous", std::move(previous)}};
}

// -- line_reader --------------------------------------------------------------------------------------------------

line_reader::line_reader(std::string_view line) : left_(line) {
  skip_blanks();
}

void line_reader::skip_blanks() {
  left_.remove_prefix(std::min(left_.find_first_not_of(blanks), left_.size()));
}

bool line_reader::take(std::string_view text) {
  if (left_.substr(0, text.size()) != text)
    return false;
  left_.remove_prefix(text.size());
  skip_blanks();
  return true;
}

result<std::string> line_reader::word(std::string_view ends) {
  if (left_.empty())
    return misspelt("the line is incomplete.");
  const auto until = std::string{blanks} + std::string{ends};
  std::string out;
  if (left_.front() == '"') {
    auto read = quoted();
    if (!read)
      return read;
    out = std::move(*read);
  } else if (left_.front() == '\'') {
    const auto end = left_.find('\'', 1);
    if (end == std::string_view::npos)
      return misspelt("a quote isn't closed.");
    out = left_.substr(1, end - 1);
    left_.remove_prefix(end + 1);
  } else {
    const auto end = std::min(left_.find_first_of(until), left_.size());
    out = left_.substr(0, end);
    left_.remove_prefix(end);
  }
  if (!left_.empty() && until.find(left_.front()) == std::string::npos)
    return misspelt("a quoted word must be followed by a space, not '" + printable(left_) + "'.");
  skip_blanks();
  return out;
}

result<std::string> line_reader::quoted() {
  std::string out;
  left_.remove_prefix(1);
  while (!left_.empty() && left_.front() != '"') {
    std::size_t used = 1;
    if (left_.front() == '\\')
      out += unescaped(left_, used);
    else
      out += left_.front();
    if (used == 0)
      return misspelt("'" + printable(left_.substr(0, 2)) + "' isn't a JSON escape or \\xHH.");
    left_.remove_prefix(used);
  }
  if (left_.empty())
    return misspelt("a quote isn't closed.");
  left_.remove_prefix(1);
  return out;
}

// -- streams ------------------------------------------------------------------------------------------------------

result<std::string> read_all(std::istream& in, std::size_t bytes_max, const std::string& name) {
  std::string bytes(bytes_max + 1, '\0');
  in.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (in.bad())
    return make_error(errc::invalid_argument, name + " can't be read.");
  bytes.resize(static_cast<std::size_t>(in.gcount()));
  if (bytes.size() > bytes_max)
    return make_error(errc::value_too_large,
                      name + " has more than " + std::to_string(bytes_max >> 20U) + " MiB.");
  return bytes;
}

} // namespace quorate::app
