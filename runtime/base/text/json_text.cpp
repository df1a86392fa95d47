#include "runtime/base/text/json_text.hpp"

#include "runtime/base/text/utf8.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>
#include <functional>

namespace quorate::base {

namespace {

using nlohmann::json;

/// Returns the size of `text` if the string doesn't end.
std::size_t closing_quote_of(std::string_view text, std::size_t opening) noexcept {
  for (auto quote = text.find('"', opening + 1); quote != std::string_view::npos;
       quote = text.find('"', quote + 1)) {
    auto backslashes = quote;
    while (text[backslashes - 1] == '\\')
      --backslashes;
    if ((quote - backslashes) % 2 == 0)
      return quote;
  }
  return text.size();
}

/// Calls `visit` with the offset and the nesting depth of each character outside of strings, until
/// `visit` returns false. A bracket has the depth of its container's content.
template <class Visit>
void visit_json_structure(std::string_view text, Visit visit) {
  int depth = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"') {
      i = closing_quote_of(text, i);
    } else {
      depth += c == '{' || c == '[' ? 1 : 0;
      if (!visit(i, depth))
        return;
      depth -= c == '}' || c == ']' ? 1 : 0;
    }
  }
}

/// Returns whether `text` has an escape of one of the 1,024 surrogates from `first` at `offset`.
bool is_surrogate_escape(std::string_view text, std::size_t offset, unsigned first) {
  if (offset + 6 > text.size() || text.substr(offset, 2) != "\\u")
    return false;
  unsigned unit = 0;
  std::from_chars(text.data() + offset + 2, text.data() + offset + 6, unit, 16);
  return unit >= first && unit < first + 0x400;
}

/// Replaces the first hex digit of each lone surrogate, because nlohmann::json refuses them.
std::string mask_lone_surrogates(std::string_view text, char digit) {
  std::string out{text};
  for (auto i = text.find('\\'); i != std::string_view::npos; i = text.find('\\', i + 2)) {
    const bool is_high = is_surrogate_escape(text, i, 0xD800);
    if (is_high && is_surrogate_escape(text, i + 6, 0xDC00))
      i += 6;
    else if (is_high || is_surrogate_escape(text, i, 0xDC00))
      out[i + 2] = digit;
  }
  return out;
}

error json_error_at(std::string_view text, std::size_t offset, const std::string& cause) {
  const auto before = text.substr(0, offset);
  const auto last_line = before.substr(before.rfind('\n') + 1);
  const auto column = std::ranges::count_if(last_line, std::not_fn(is_utf8_continuation));
  return make_error(errc::invalid_argument,
                    "Invalid JSON at line "
                      + std::to_string(std::count(before.begin(), before.end(), '\n') + 1)
                      + ", column " + std::to_string(column + 1) + ": " + cause + '.');
}

/// Removes the position and the quoted input from a message of nlohmann::json.
std::string cause_of_json_error(std::string_view message) {
  message = message.substr(0, message.find("; last read"));
  const auto dash = message.find(" - ");
  return dash == std::string_view::npos ? "a syntax error" : std::string{message.substr(dash + 3)};
}

std::string_view trim_json_text(std::string_view text) noexcept {
  while (!text.empty() && is_json_whitespace(text.front()))
    text.remove_prefix(1);
  while (!text.empty() && is_json_whitespace(text.back()))
    text.remove_suffix(1);
  return text;
}

std::string_view without_body_padding(std::string_view body) {
  constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
  if (body.substr(0, byte_order_mark.size()) == byte_order_mark)
    body.remove_prefix(byte_order_mark.size());
  return body.substr(0, body.find_last_not_of(std::string_view{"\0 \t\r\n", 5}) + 1);
}

} // namespace

result<void> check_json_text(std::string_view text, json_index* index) {
  if (is_ordinary_json(text, index))
    return {};
  // The library decides about huge numbers, and explains errors.
  auto masked = mask_lone_surrogates(text, 'e');
  result<void> out;
  visit_json_structure(text, [&](std::size_t i, int depth) {
    // The library would skip a BOM, stop at a NUL, and quote each line break in eight bytes.
    if (is_json_whitespace(text[i]))
      masked[i] = ' ';
    else if (text[i] == '\0' || text[i] == '\xEF')
      masked[i] = '?';
    if (depth > json_depth_max)
      out = json_error_at(text, i, "more than " + std::to_string(json_depth_max) + " levels");
    return depth <= json_depth_max;
  });
  if (!out)
    return out;
  if (json::accept(masked))
    return {};
  try {
    const auto discard = [](int, json::parse_event_t, json&) { return false; };
    [[maybe_unused]] const auto discarded = json::parse(masked, discard);
  } catch (const json::parse_error& failure) {
    return json_error_at(text, failure.byte - 1, cause_of_json_error(failure.what()));
  } catch (const json::out_of_range&) {
    return make_error(errc::invalid_argument, "Invalid JSON: a number exceeds 1.8e308.");
  }
  return {};
}

result<std::string_view> read_json_body(std::string_view body, json_index* index) {
  body = without_body_padding(body);
  if (body.empty())
    return std::string_view{"{}"};
  if (const auto valid = check_json_text(body, index); !valid)
    return valid.error();
  return trim_json_text(body);
}

bool is_empty_json_body(std::string_view body) {
  return without_body_padding(body).empty();
}

std::size_t json_parts::size_of_next() const noexcept {
  const char first = rest_.front();
  if (first == '"')
    return closing_quote_of(rest_, 0) + 1;
  if (first != '{' && first != '[') {
    const auto is_end = [](char c) {
      return c == ',' || c == ']' || c == '}' || is_json_whitespace(c);
    };
    return static_cast<std::size_t>(std::ranges::find_if(rest_, is_end) - rest_.begin());
  }
  if (index_ != nullptr && std::ssize(rest_) >= json_index::container_bytes_min)
    if (const auto known = std::ranges::lower_bound(index_->containers, rest_.data(), {},
                                                    &std::string_view::data);
        known != index_->containers.end() && known->data() == rest_.data())
      return known->size();
  auto size = rest_.size();
  visit_json_structure(rest_, [&](std::size_t i, int depth) {
    const bool is_last = depth == 1 && (rest_[i] == ']' || rest_[i] == '}');
    size = i + 1;
    return !is_last;
  });
  return size;
}

std::string_view json_parts::next() noexcept {
  while (!rest_.empty()
         && (rest_.front() == ',' || rest_.front() == ':' || is_json_whitespace(rest_.front())))
    rest_.remove_prefix(1);
  if (rest_.empty())
    return {};
  const auto part = rest_.substr(0, size_of_next()); // Empty at the closing bracket.
  rest_.remove_prefix(part.size());
  return part;
}

std::size_t json_parts::count() const noexcept {
  std::size_t out = 0;
  for (auto rest = *this; !rest.next().empty();)
    ++out;
  return out;
}

std::string decode_json_string(std::string_view quoted, lone_surrogate policy) {
  if (quoted.find('\\') == std::string_view::npos)
    return std::string{quoted.substr(1, quoted.size() - 2)};
  const auto masked = mask_lone_surrogates(quoted, 'e');
  auto out = json::parse(masked).get<std::string>();
  if (masked == quoted)
    return out;
  // With another mask, the decoded text differs exactly in the first byte of each lone surrogate.
  const auto other = json::parse(mask_lone_surrogates(quoted, 'f')).get<std::string>();
  const std::string_view start = policy == lone_surrogate::keep ? "\xED" : "\xEF\xBF\xBD";
  for (std::size_t i = 0; i < out.size(); ++i)
    if (out[i] != other[i]) {
      start.copy(&out[i], start.size());
      i += 2;
    }
  return out;
}

std::optional<double> json_number_in(std::string_view value) {
  if (value.front() == '"')
    value = value.substr(1, value.size() - 2);
  if (value.find_first_of("-0123456789") != value.find_first_not_of(' '))
    return std::nullopt;
  if (value == "-0") // The parser would take it for the integer 0.
    return -0.0;
  const auto number = json::parse(value, nullptr, false);
  return number.is_number() ? std::optional{number.get<double>()} : std::nullopt;
}

} // namespace quorate::base
