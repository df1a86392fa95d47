#include "runtime/base/text/json_syntax.hpp"

#include "runtime/base/text/utf8.hpp"

#include <algorithm>
#include <array>
#include <cstddef>

namespace quorate::base {

namespace {

// NOLINTBEGIN(misc-no-recursion): up to `json_depth_max`.

/// Each method consumes what it accepts.
class json_acceptor {
public:
  json_acceptor(std::string_view text, json_index* index) noexcept
    : next_(text.data()),
      end_(text.data() + text.size()),
      index_(index) {
    // nop
  }

  bool accept_document() {
    return accept_value(0) && next_ == end_;
  }

private:
  /// Returns NUL at the end, which no rule accepts.
  char peek() const noexcept {
    return next_ != end_ ? *next_ : '\0';
  }
  std::string_view rest() const noexcept {
    return {next_, end_};
  }
  bool accept(char expected) noexcept {
    const bool is_next = peek() == expected;
    next_ += is_next ? 1 : 0;
    return is_next;
  }
  bool accept_word(std::string_view word) noexcept {
    const bool is_next = rest().starts_with(word);
    next_ += is_next ? word.size() : 0;
    return is_next;
  }
  bool accept_any_of(std::string_view allowed) noexcept {
    return allowed.contains(peek()) && accept(peek());
  }
  void skip_whitespace() noexcept {
    while (is_json_whitespace(peek()))
      ++next_;
  }
  std::ptrdiff_t skip_digits() noexcept {
    const auto* const first = next_;
    while (peek() >= '0' && peek() <= '9')
      ++next_;
    return next_ - first;
  }

  /// Includes the whitespace around the value.
  bool accept_value(int depth) {
    skip_whitespace();
    const char first = peek();
    const bool is_valid = first == '"'   ? accept_string()
                          : first == '{' ? accept_container(depth + 1, '}')
                          : first == '[' ? accept_container(depth + 1, ']')
                          : first <= '9'
                            ? accept_number()
                            : accept_word("true") || accept_word("false") || accept_word("null");
    skip_whitespace();
    return is_valid;
  }

  bool accept_container(int depth, char closing) {
    const auto* const first = next_;
    if (!accept_parts(depth, closing))
      return false;
    if (index_ != nullptr && next_ - first >= json_index::container_bytes_min)
      index_->containers.emplace_back(first, next_);
    return true;
  }

  bool accept_parts(int depth, char closing) {
    if (depth > json_depth_max)
      return false;
    ++next_;
    skip_whitespace();
    if (accept(closing))
      return true;
    while ((closing == ']' || accept_key()) && accept_value(depth))
      if (!accept(','))
        return accept(closing);
    return false;
  }

  bool accept_key() noexcept {
    skip_whitespace();
    if (!accept_string())
      return false;
    skip_whitespace();
    return accept(':');
  }

  /// Skips the ASCII characters that stand for themselves in a string.
  void skip_plain_characters() noexcept {
    static constexpr auto is_plain = [] {
      std::array<bool, 256> out{};
      for (std::size_t code = ' '; code < 0x80; ++code)
        out[code] = code != '"' && code != '\\';
      return out;
    }();
    next_ = std::find_if_not(next_, end_, [](unsigned char x) { return is_plain[x]; });
  }

  bool accept_string() noexcept {
    if (!accept('"'))
      return false;
    for (skip_plain_characters(); !accept('"'); skip_plain_characters()) {
      const auto character = first_utf8_character(rest());
      if (character.code_point < 0x20) // Also at the end, and for invalid bytes.
        return false;
      next_ += character.size;
      if (character.code_point == '\\' && !accept_escape())
        return false;
    }
    return true;
  }

  bool accept_escape() noexcept {
    if (!accept('u'))
      return accept_any_of(R"("\/bfnrt)");
    for (int i = 0; i < 4; ++i)
      if (!accept_any_of("0123456789abcdefABCDEF"))
        return false;
    return true;
  }

  /// Accepts only numbers below 1e299.
  bool accept_number() noexcept {
    constexpr std::ptrdiff_t integer_digits_max = 200;
    accept('-');
    if (const auto digits = accept('0') ? 1 : skip_digits();
        digits == 0 || digits > integer_digits_max)
      return false;
    if (accept('.') && skip_digits() == 0)
      return false;
    if (!accept('e') && !accept('E'))
      return true;
    if (accept('-'))
      return skip_digits() != 0;
    accept('+');
    const auto digits = skip_digits();
    return digits == 1 || digits == 2;
  }

  const char* next_;
  const char* const end_;
  json_index* const index_;
};

// NOLINTEND(misc-no-recursion)

} // namespace

bool is_ordinary_json(std::string_view text, json_index* index) {
  const bool is_valid = json_acceptor{text, index}.accept_document();
  if (index != nullptr)
    std::ranges::sort(index->containers, {}, &std::string_view::data);
  return is_valid;
}

} // namespace quorate::base
