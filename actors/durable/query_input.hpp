// Fills the fields of a stream's message from a URL's query (docs/waiting.md).
//
// Thread safety: functions without shared state. They accept any text.
#pragma once

#include "quorate/durable/ports.hpp"
#include "quorate/result.hpp"
#include "runtime/schema/layout.hpp"

#include <string>
#include <string_view>

namespace quorate::api {

/// Returns the JSON `object` with a further field for each parameter that names a field of
/// `message`. Other parameters, such as tokens, are ignored, unless they differ from a field only
/// in case or punctuation, or name a part of one. The values' types are left to `from_json`.
/// Errors: `invalid_argument`.
result<std::string> add_query_fields(const durable::layout& message, std::string_view object,
                                     const detail::query_parameters& query);

} // namespace quorate::api
