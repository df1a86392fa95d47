// Converts JSON to the values of durable entities, by their layouts (docs/durable-http.md).
//
// Thread safety: functions without shared state. They accept any text.
#pragma once

#include "quorate/durable/names.hpp"
#include "runtime/schema/layout.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::api {

enum class json_source : std::uint8_t {
  request, ///< Unknown fields and enumerators are refused.
  /// A job's value or result. An enum takes any number, and an unknown field is ignored unless its
  /// object lacks a declared field. JSON that doesn't fit the type is `malformed`.
  job,
};

/// Removes trailing white space and zero bytes.
std::string_view trim_json(std::string_view text);

/// Returns a tagged value of `type`, whose parsed layout is `fields`. A missing field gets its
/// default, and an empty text counts as `{}`. Errors: `invalid_argument`, which names the field;
/// `value_too_large`.
result<std::string> from_json(const detail::json_type& type, const durable::layout& fields,
                              std::string_view text, json_source source);

} // namespace quorate::api
