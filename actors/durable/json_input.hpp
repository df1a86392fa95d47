// Converts JSON to the values of durable entities, by their layouts (docs/http.md).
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
  request,         ///< Unknown fields and enumerators are refused.
  lenient_request, ///< Unknown fields are ignored, and unknown enumerators where none is needed.
  /// A job's value or result. An enum takes any number, and an unknown field is ignored unless its
  /// object lacks a declared field. JSON that doesn't fit the type is `malformed`.
  job,
  /// An imported state or row. An enum takes any number, and nothing is ignored or rounded.
  import,
};

/// Returns a tagged value of `type`, whose parsed layout is `fields`. A missing field gets its
/// default, and an empty text counts as `{}`. Without `type.normalize`, the caller has to decode
/// the result to check it. Errors: `invalid_argument`, which names the field;
/// `value_too_large`.
result<std::string> from_json(const detail::json_type& type, const durable::layout& fields,
                              std::string_view text, json_source source);

/// Converts a value of an export to framed fields, which may include fields that this process
/// lacks. `recorded` is the `stored_type::recorded_layout` of `type`. Errors: those of `from_json`.
result<std::string> from_exported_json(const detail::type_description& type,
                                       const durable::layout& recorded, std::string_view text);

/// Returns whether a host whose message has this layout would take each field of a request.
bool fits_layout(const durable::layout& fields, std::string_view text);
/// Returns whether an error of `from_json`, from any release, concerns a field.
bool is_field_error(const error& failure);

/// Returns whether a request must have this field of a struct within `root`.
bool is_required_field(const detail::type_description& root, const durable::layout_cursor& type,
                       std::size_t index);
/// Returns the declaration of a struct within `root`.
detail::type_description::declaration declaration_of(const detail::type_description& root,
                                                     const durable::layout& type);

} // namespace quorate::api
