// Converts values to JSON by their layouts, without the service's code.
#pragma once

#include "runtime/schema/layout.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::durable {

enum class json_form : std::uint8_t {
  inspection, ///< The released form of `quorate entity show`.
  display,    ///< Like `inspection`, but enumerators have their names.
  /// For callers and workers (docs/http.md): 64-bit integers are strings, enumerators
  /// and alternatives have their names, and most maps are objects.
  api,
  /// Like `api`, but refuses a value that JSON would change. An absent enumerator is a number.
  job,
  /// Like `job`, but with the fields that the latest host lacks, and with an escape for each field
  /// that JSON would change.
  exported,
};

constexpr bool is_exact(json_form form) noexcept {
  return form == json_form::job || form == json_form::exported;
}

/// In an export, an object with only one of these names has a framed field, or a whole stored
/// value, as base64.
inline constexpr std::string_view escaped_field_name = "@bytes";
inline constexpr std::string_view escaped_value_name = "@stored";

std::string escaped_json(std::string_view name, std::string_view bytes);
bool is_escaped_value(std::string_view json);

/// Converts the fields of a stored value to JSON. Accepts any input, and returns nothing if the
/// layout doesn't describe the value. A byte that isn't UTF-8 appears as the code point of its
/// number, but as U+FFFD in `json_form::api`.
std::optional<std::string> value_as_json(std::string_view recorded_layout, std::string_view stored,
                                         json_form form = json_form::inspection);
/// Like `value_as_json`, for many values of one layout.
class json_converter {
public:
  explicit json_converter(std::string_view recorded_layout)
    : type_(parse_layout(recorded_layout)),
      original_(original_layout(type_)) {
    // nop
  }

  std::optional<std::string> convert(std::string_view stored, json_form form) const;
  /// Converts to `json_form::exported`. A value that the layout doesn't describe is escaped.
  std::string to_exported(std::string_view stored) const;

private:
  std::optional<std::string> framed(std::string_view stored) const;

  layout type_;
  layout original_;
};

/// Converts a tagged plain value to `json_form::job`. Errors: `invalid_argument`, which names the
/// field.
result<std::string> to_job_json(const layout& type, std::string_view tagged);
/// Converts framed fields to `json_form::exported`, with the default of each missing field.
std::optional<std::string> to_comparable_json(const layout& type, std::string_view framed);
/// Converts a tagged plain value to `json_form::api`.
std::optional<std::string> to_api_json(const layout& type, std::string_view tagged);
/// Returns the name of a field, an alternative or an enumerator in that form.
std::string json_name_of(const layout_cursor& type, std::size_t member);
/// Returns the names that a field or an alternative may have in another release.
std::vector<std::string> json_aliases_of(const layout_cursor& type, std::size_t member);
/// Returns whether a container is an object in that form: a map with strings or integers as keys.
bool is_json_object(const layout_cursor& container);

} // namespace quorate::durable
