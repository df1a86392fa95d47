#include "runtime/options/file_lines.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/options/values.hpp"

#include <algorithm>
#include <fstream>

namespace quorate::options {

namespace {

error file_error(std::string reason) {
  return make_error(errc::invalid_argument, std::move(reason));
}

/// Removes the first line and its end from `text`, and returns that line without its end.
std::string_view take_line(std::string_view& text) {
  const auto line = text.substr(0, text.find_first_of("\r\n"));
  text.remove_prefix(line.size());
  text.remove_prefix(std::min<std::size_t>(text.size(), text.substr(0, 2) == "\r\n" ? 2 : 1));
  return line;
}

/// Returns the first position, at or after `from`, of a `#` at the start or after whitespace. Any
/// other `#` starts no comment, because paths and names may contain it.
std::size_t find_comment(std::string_view text, std::size_t from = 0) {
  auto at = text.find('#', from);
  while (at != text.npos && at > 0 && !ends_with_whitespace(text.substr(0, at)))
    at = text.find('#', at + 1);
  return at;
}

/// Removes the comment from a trimmed value. Released services accept values such as `#general` and
/// `#`, so those start no comment here.
std::string_view own_value_of(std::string_view written) {
  if (written == "#")
    return written;
  for (auto at = find_comment(written); at != written.npos; at = find_comment(written, at + 1))
    if (const auto rest = written.substr(at + 1);
        rest.empty() || trimmed(rest).size() < rest.size())
      return trimmed(written.substr(0, at));
  return written;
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
    auto line = take_line(remaining_);
    ++line_number_;
    if (is_wide)
      return file_error("this is UTF-16; save it as UTF-8.");
    if (line.size() > limits::option_bytes_max)
      return file_error("the line is longer than 32 KiB.");
    line = trimmed(line.substr(0, find_comment(line)));
    if (line.empty())
      continue;
    auto found = parse_line(line, line_number_);
    if (!found)
      return found.error();
    return std::optional{*found};
  }
  return std::optional<option_line>{};
}

configuration_file separate_own_options(std::string_view text,
                                        const std::vector<std::string>& own_names) {
  configuration_file out;
  while (!text.empty()) {
    const auto line = take_line(text);
    const auto sign = line.find('=');
    const auto name = std::find(own_names.begin(), own_names.end(), trimmed(line.substr(0, sign)));
    if (sign != line.npos && name != own_names.end())
      out.own_values[*name] = own_value_of(trimmed(line.substr(sign + 1)));
    else
      out.other_lines += line;
    out.other_lines += '\n';
  }
  return out;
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
