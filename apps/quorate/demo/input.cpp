#include "apps/quorate/demo/input.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace quorate::app {

namespace {

error at_line(std::size_t line, const std::string& what) {
  return make_error(errc::malformed, "line " + std::to_string(line) + ": " + what);
}

/// Takes the next line, without its end, off the front of the text. Lines end with a line feed, a
/// carriage return, or both.
std::string_view next_line(std::string_view& text) {
  const auto end = text.find_first_of("\r\n");
  const auto line = text.substr(0, end);
  text.remove_prefix(line.size());
  text.remove_prefix(text.substr(0, 2) == "\r\n" ? 2 : std::min<std::size_t>(text.size(), 1));
  return line;
}

/// Bytes of the blank at the beginning, or at the end; 0: there is none. Some editors write the one
/// that doesn't break a line.
std::size_t blank_bytes(std::string_view text, bool at_end) {
  constexpr std::string_view unbreakable = "\xC2\xA0";
  const auto size = unbreakable.size();
  if (text.size() >= size && text.substr(at_end ? text.size() - size : 0, size) == unbreakable)
    return size;
  const char one = text.empty() ? 'x' : at_end ? text.back() : text.front();
  return one == ' ' || one == '\t' ? 1 : 0;
}

std::string_view trimmed(std::string_view text) {
  while (const auto blank = blank_bytes(text, false))
    text.remove_prefix(blank);
  while (const auto blank = blank_bytes(text, true))
    text.remove_suffix(blank);
  return text;
}

/// A key of a megabyte would make the sentence unreadable.
std::string shortened(const std::string& key, std::size_t bytes_max = 40) {
  return key.size() <= bytes_max ? key : key.substr(0, bytes_max) + "...";
}

std::optional<error> over_limit(const std::string& key, const std::string& value,
                                std::size_t line) {
  const auto where = "line " + std::to_string(line) + ": ";
  if (key.empty())
    return make_error(errc::key_empty, where + "the key is empty; a key needs at least one byte.");
  if (key.size() > key_bytes_max)
    return make_error(errc::key_too_large, where + "the key '" + shortened(key) + "' has "
                                             + std::to_string(key.size()) + " bytes; the limit is "
                                             + std::to_string(key_bytes_max) + '.');
  if (value.size() > value_bytes_max)
    return make_error(errc::value_too_large, where + "the value of '" + shortened(key) + "' has "
                                               + std::to_string(value.size())
                                               + " bytes; the limit is "
                                               + std::to_string(value_bytes_max) + '.');
  return std::nullopt;
}

// -- packages

struct package {
  std::size_t line = 0; ///< Where its paragraph begins; 0: no paragraph has begun.
  std::string name;
  std::string version = "-";
  std::string architecture = "-";
  std::string status = "-";
};

/// Their names have no case.
bool is_field(std::string_view typed, std::string_view name) {
  const auto lower = [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  };
  return std::equal(typed.begin(), typed.end(), name.begin(), name.end(),
                    [&](char a, char b) { return lower(a) == lower(b); });
}

void take_field(package& into, std::string_view field, std::string_view value) {
  if (value.empty())
    return;
  if (is_field(field, "Package"))
    into.name = value;
  else if (is_field(field, "Version"))
    into.version = value;
  else if (is_field(field, "Architecture"))
    into.architecture = value;
  else if (is_field(field, "Status"))
    into.status = value;
}

result<void> finish(package& current, std::vector<package>& all) {
  if (current.line == 0)
    return {};
  if (current.name.empty())
    return at_line(current.line, "the paragraph that begins here has no field 'Package'.");
  all.push_back(std::move(current));
  current = package{};
  return {};
}

result<std::vector<package>> read_packages(std::string_view text) {
  std::vector<package> all;
  package current;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const auto line = next_line(text);
    if (trimmed(line).empty()) {
      if (auto done = finish(current, all); !done)
        return done.error();
      continue;
    }
    const bool continued = blank_bytes(line, false) != 0;
    if (continued && current.line == 0)
      return at_line(number, "a paragraph begins with a field, not with an indented line.");
    if (current.line == 0)
      current.line = number;
    if (continued)
      continue; // The rest of a field that holds none of the four things.
    const auto colon = line.find(':');
    if (colon == std::string_view::npos || colon == 0)
      return at_line(number, "neither 'Field: value' nor an indented continuation.");
    take_field(current, trimmed(line.substr(0, colon)), trimmed(line.substr(colon + 1)));
  }
  if (auto done = finish(current, all); !done)
    return done.error();
  return all;
}

// -- JSON lines

/// A string of the longest value, with each byte escaped, and a key beside it.
constexpr std::size_t line_bytes_max = 6 * (value_bytes_max + key_bytes_max) + 1'024;
/// Beyond it, some of those who read the value back would give up, too.
constexpr int depth_max = 100;

/// Where it stops to be JSON, and why, in the parser's words.
std::string flaw_of(const nlohmann::json::parse_error& x) {
  const std::string_view words{x.what()};
  const auto at = words.find("column ");
  return shortened(std::string{words.substr(at == std::string_view::npos ? 0 : at)}, 200);
}

/// What is too long or too deep isn't held in memory before it is refused.
result<nlohmann::json> parse_line(std::string_view line, std::size_t number) {
  if (line.size() > line_bytes_max)
    return make_error(errc::value_too_large,
                      "line " + std::to_string(number) + ": it has " + std::to_string(line.size())
                        + " bytes, and a value " + std::to_string(value_bytes_max) + " at most.");
  bool too_deep = false;
  const auto look = [&](int depth, nlohmann::json::parse_event_t, const nlohmann::json&) {
    too_deep = too_deep || depth > depth_max;
    return !too_deep;
  };
  try {
    auto out = nlohmann::json::parse(line.begin(), line.end(), look);
    if (!too_deep)
      return out;
  } catch (const nlohmann::json::parse_error& failure) {
    return at_line(number, "this isn't a complete JSON object: " + flaw_of(failure) + '.');
  }
  return at_line(number, "its value has more than " + std::to_string(depth_max)
                           + " objects and arrays within each other.");
}

result<std::pair<std::string, std::string>> read_object(std::string_view line, std::size_t number) {
  const auto parsed = parse_line(line, number);
  if (!parsed)
    return parsed.error();
  const auto& object = *parsed;
  if (!object.is_object())
    return at_line(number, "this isn't an object; expected {\"key\": \"...\", \"value\": ...}.");
  // What would be left out is refused instead: nobody would miss it until it is needed.
  for (const auto& member : object.items())
    if (member.key() != "key" && member.key() != "value")
      return at_line(number, "unknown member '" + shortened(member.key())
                               + "'; expected 'key' and 'value' only.");
  if (!object.contains("key") || !object["key"].is_string())
    return at_line(number, "'key' is missing, or isn't a string.");
  if (!object.contains("value"))
    return at_line(number, "'value' is missing.");
  const auto& value = object["value"];
  return std::pair{object["key"].get<std::string>(),
                   value.is_string() ? value.get<std::string>() : value.dump()};
}

} // namespace

result<entries> parse_packages(std::string_view text) {
  auto all = read_packages(text);
  if (!all)
    return all.error();
  std::map<std::string, std::set<std::string>> architectures;
  for (const auto& one : *all)
    architectures[one.name].insert(one.architecture);
  entries found;
  for (const auto& one : *all) {
    const bool shared = architectures[one.name].size() > 1;
    auto key = shared ? one.name + ':' + one.architecture : one.name;
    auto value = one.version + ' ' + one.architecture + ' ' + one.status;
    if (auto wrong = over_limit(key, value, one.line))
      return *wrong;
    found.insert_or_assign(std::move(key), std::move(value));
  }
  return found;
}

result<entries> parse_json_lines(std::string_view text) {
  entries found;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const auto line = next_line(text);
    if (trimmed(line).empty())
      continue;
    auto one = read_object(line, number);
    if (!one)
      return one.error();
    if (auto wrong = over_limit(one->first, one->second, number))
      return *wrong;
    found.insert_or_assign(std::move(one->first), std::move(one->second));
  }
  return found;
}

result<entries> parse_input(std::string_view text) {
  constexpr std::string_view mark_of_utf8 = "\xEF\xBB\xBF";
  if (text.substr(0, mark_of_utf8.size()) == mark_of_utf8)
    text.remove_prefix(mark_of_utf8.size());
  // Text has no zeros, and UTF-16 has one in each second byte of what stands here.
  if (text.substr(0, 100).find('\0') != std::string_view::npos)
    return make_error(errc::malformed, "this is UTF-16 or binary data; save it as UTF-8.");
  const auto first = text.find_first_not_of(" \t\r\n");
  if (first == std::string_view::npos)
    return make_error(errc::malformed, "the file contains nothing to load.");
  if (text[first] == '[')
    return make_error(
      errc::malformed,
      "this is one JSON array, but one object per line is expected: convert it with 'jq "
      "-c .[]'.");
  return text[first] == '{' ? parse_json_lines(text) : parse_packages(text);
}

result<entries> read_input(const std::string& path) {
  auto wrong = [&path](const std::string& why) {
    return make_error(errc::invalid_argument, path + ": " + why);
  };
  std::error_code failed;
  const auto kind = std::filesystem::status(path, failed);
  if (kind.type() == std::filesystem::file_type::not_found)
    return wrong("there is no such file.");
  if (failed)
    return wrong(failed.message() + '.');
  // It is read once more at the end, so a pipe won't do.
  if (!std::filesystem::is_regular_file(kind))
    return wrong("this isn't a regular file.");
  const auto size = std::filesystem::file_size(path, failed);
  if (!failed && size > input_bytes_max)
    return wrong("this has " + std::to_string(size >> 20) + " MiB; the limit is "
                 + std::to_string(input_bytes_max >> 20) + " MiB.");
  std::ifstream in{path, std::ios::binary};
  if (!in)
    return wrong(std::string{"it can't be read: "} + std::strerror(errno) + '.');
  const std::string text{std::istreambuf_iterator<char>{in}, {}};
  if (in.bad())
    return wrong("reading it failed.");
  auto found = parse_input(text);
  if (!found)
    return make_error(found.error().code, path + ": " + found.error().message);
  return found;
}

} // namespace quorate::app
