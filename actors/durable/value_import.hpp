// Converts the imported JSON of a state or a row to its stored form, as a handler would write it.
//
// Thread safety: functions without shared state. They accept any input, and may block to read the
// set's record of a type.
#pragma once

#include "actors/durable/stored_versions.hpp"
#include "runtime/durable/operator/requests.hpp"

#include <string>

namespace quorate::api {

/// Returns the stored value in the first of the `versions`. `written` is that version, whose
/// `normalize` may be null. `field` is the member of the line that has the value. Errors:
/// `invalid_argument`, which names the field; `value_too_large`; `malformed`.
result<std::string> import_value(const stored_versions& versions, const detail::json_type& written,
                                 const durable::imported_value& value, const std::string& field);

/// Returns the stored form of an imported message, with the errors of `import_value`.
result<std::string> import_message(const current_types& current, const durable::stored_type& type,
                                   std::string_view json);

/// Returns whether two stored values have the same type and the same export. Their bytes may
/// differ, for example if only one of them stores an added field's default.
bool have_same_export(const durable::stored_type& type, std::string_view a, std::string_view b);

/// Makes an error of `from_json` name its field as a part of the line's member `field`.
error within_field(const std::string& field, error reason);

} // namespace quorate::api
