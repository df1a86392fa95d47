// Converts a protobuf message to protobuf's JSON by its schema. protobuf's own converter would need
// the message's code, which tools lack, as does a worker of another release.
//
// Thread safety: a function without shared state. It accepts any input.
#pragma once

#include "runtime/schema/layout_json.hpp"

#include <string>
#include <string_view>

namespace quorate::durable::protobuf {

/// A field that the latest host lacks counts as unknown. `json_form::api` omits unknown fields, and
/// prints the default of each field that has no presence. The other forms keep unknown fields.
/// Errors: `invalid_argument`, with a text that
/// starts with a verb.
result<std::string> to_json(const layout& schema, std::string_view bytes, json_form form);

/// Returns why a value of a well-known type has no JSON, as a text that starts with a verb, or
/// null.
const char* problem_of_well_known(const layout& type, std::string_view bytes);
/// Returns false if `problem_of_well_known` accepts each value of the type.
bool may_have_problem(const layout& type);

} // namespace quorate::durable::protobuf
