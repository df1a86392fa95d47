// Converts the keys of rows to and from JSON. A key of several parts is an array.
//
// Thread safety: functions without shared state. They accept any input.
#pragma once

#include "quorate/result.hpp"
#include "runtime/schema/layout_json.hpp"

#include <string>
#include <string_view>

namespace quorate::api {

/// A time is RFC 3339 text in every form. Errors: `invalid_argument`, also if `json_form::job`
/// would change the key.
result<std::string> row_key_to_json(std::string_view encoded, durable::json_form form);

/// `letters` are those of `detail::row_key_layout`. `json` must be a checked value. Errors:
/// `invalid_argument`.
result<std::string> row_key_from_json(std::string_view letters, std::string_view json);

} // namespace quorate::api
