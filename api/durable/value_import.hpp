// Converts the imported JSON of a state or a row to its stored form, as a handler would write it.
//
// Thread safety: functions without shared state. They accept any input.
#pragma once

#include "api/durable/stored_versions.hpp"
#include "runtime/durable/operator/requests.hpp"

#include <string>

namespace quorate::api {

/// Returns the stored value in the first of the `versions`. `written` is that version, whose
/// `normalize` may be null. `field` is the member of the line that has the value. Errors:
/// `invalid_argument`, which names the field; `value_too_large`; `malformed`.
result<std::string> import_value(const stored_versions& versions, const detail::json_type& written,
                                 const durable::imported_value& value, const std::string& field);

/// Makes an error of `from_json` name its field as a part of the line's member `field`.
error within_field(const std::string& field, error reason);

} // namespace quorate::api
