#include "runtime/options/file_lines.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/options/values.hpp"

#include <fstream>

namespace quorate::options {

namespace {

error file_error(std::string reason) {
  return make_error(errc::invalid_argument, std::move(reason));
}

/// A `#` starts a comment only at the line's start or after whitespace, because paths and names may
/// contain it.
std::string_view without_comment(std::string_view line) {
  for (std::size_t i = 0; i < line.size(); ++i)
    if (line[i] == '#' && (i == 0 || ends_with_whitespace(line.substr(0, i))))
      return line.substr(0, i);
  return line;
}

/// Detects UTF-16 by its byte order mark, or by a zero byte in the first character.
bool is_utf16(std::string_view text) {
  const auto first = text.substr(0, 2);
  return first == "\xFF\xFE" || first == "\xFE\xFF" || first.find('\0') != first.npos;
}

result<option_line> parse_line(std::string_view line, std::size_t number) {
  if (line.front() == '[')
    return file_error("sections aren't supported; write each option as a line name = value.");
  // Don't quote a long word that can't be an option's name: this may be the file of a secret.
  constexpr std::size_t secret_bytes_min = 32;
  const auto word = line.substr(0, line.find_first_of("= \t"));
  const bool resembles_name = word.find_first_of("-_") != word.npos
                              && word.find_first_not_of("abcdefghijklmnopqrstuvwxyz-_")
                                   == word.npos;
  if (word.size() >= secret_bytes_min && !resembles_name)
    return file_error("this isn't an option; an option is written name = value.");
  const auto sign = line.find('=');
  if (sign == std::string_view::npos)
    return file_error(quote_for_message(line) + " has no '='; an option is written name = value.");
  const auto name = trimmed(line.substr(0, sign));
  const auto value = trimmed(line.substr(sign + 1));
  if (name.empty())
    return file_error(quote_for_message(line) + " has no name before its '='.");
  return option_line{name, value, number};
}

} // namespace

file_lines::file_lines(std::string_view text) : remaining_(text) {
  // nop
}

result<std::optional<option_line>> file_lines::next() {
  while (!remaining_.empty()) {
    const bool is_wide = line_number_ == 0 && is_utf16(remaining_);
    const auto end = remaining_.find_first_of("\r\n");
    auto line = remaining_.substr(0, end);
    const auto is_crlf = remaining_.substr(line.size(), 2) == "\r\n";
    remaining_.remove_prefix(end == std::string_view::npos ? remaining_.size()
                                                           : end + (is_crlf ? 2 : 1));
    ++line_number_;
    if (is_wide)
      return file_error("this is UTF-16; save it as UTF-8.");
    if (line.size() > limits::option_bytes_max)
      return file_error("the line is longer than 32 KiB.");
    line = trimmed(without_comment(line));
    if (line.empty())
      continue;
    auto found = parse_line(line, line_number_);
    if (!found)
      return found.error();
    return std::optional{*found};
  }
  return std::optional<option_line>{};
}

result<std::string> read_options_file(const std::string& path) {
  std::ifstream in{path, std::ios::binary};
  std::string content;
  content.resize(limits::options_file_bytes_max + 1);
  if (in)
    in.read(content.data(), static_cast<std::streamsize>(content.size()));
  if (!in.is_open() || in.bad() || (in.fail() && !in.eof()))
    return file_error("The configuration file " + quote_for_message(path) + " can't be read.");
  content.resize(static_cast<std::size_t>(in.gcount()));
  if (content.size() > limits::options_file_bytes_max)
    return file_error("The configuration file " + quote_for_message(path)
                      + " is longer than 1 MiB.");
  return content;
}

} // namespace quorate::options
