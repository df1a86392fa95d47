// The reader of all JSON that callers and workers send. It takes the text apart without building a
// document, so a value can be stored as it was written, and reading needs at most a few copies of
// the text.
//
// Thread safety: values, and functions without shared state.
#pragma once

#include "quorate/export.hpp"
#include "quorate/result.hpp"
#include "runtime/base/text/json_syntax.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::base {

/// An error about a field starts with this text, and continues with the field's name.
inline constexpr std::string_view field_error_start = "The field '";
/// An error shows at most this much of a name that the caller has sent.
inline constexpr std::size_t shown_field_name_bytes_max = 100;

/// Checks that `text` is one JSON value in UTF-8, with at most 128 levels of nesting. Strings may
/// contain lone surrogates. Errors: `invalid_argument`, with the line and the column.
QUORATE_EXPORT result<void> check_json_text(std::string_view text, json_index* index = nullptr);

/// Checks a request's body, and returns its value. Ignores a byte order mark, and trailing zero
/// bytes, which C programs may send. An empty body counts as `{}`. Errors: as above.
QUORATE_EXPORT result<std::string_view> read_json_body(std::string_view body,
                                                       json_index* index = nullptr);
/// Returns whether a body has nothing but what `read_json_body` ignores.
QUORATE_EXPORT bool is_empty_json_body(std::string_view body);

// The remaining functions require a checked value, without surrounding whitespace.

/// Iterates over the elements of an array, or over the keys and values of an object in turn.
class QUORATE_EXPORT json_parts {
public:
  /// `index` may be null, or that of a text which includes `container`.
  explicit json_parts(std::string_view container, const json_index* index = nullptr) noexcept
    : rest_(container.substr(1)),
      index_(index) {
    // nop
  }

  /// Returns an empty text after the last part. O(size of the part), unless the index has it.
  std::string_view next() noexcept;
  /// Returns the number of remaining parts.
  std::size_t count() const noexcept;

private:
  /// Returns the size of the part with which `rest_` starts.
  std::size_t size_of_next() const noexcept;

  std::string_view rest_;
  const json_index* index_;
};

/// How to decode an escape such as `\ud83d`, which remains if JavaScript cuts an emoji.
enum class lone_surrogate : std::uint8_t {
  keep,    ///< As three bytes, as in WTF-8, so that different strings stay different.
  replace, ///< As U+FFFD, so that the result is UTF-8.
};

/// Decodes a string, which includes its quotes.
QUORATE_EXPORT std::string decode_json_string(std::string_view quoted,
                                              lone_surrogate policy = lone_surrogate::keep);

/// Returns the value of a number, or of a string that contains only a number.
QUORATE_EXPORT std::optional<double> json_number_in(std::string_view value);

} // namespace quorate::base
