// Converts protobuf's JSON to a protobuf message by its schema.
//
// Thread safety: a function without shared state. It accepts any schema and any checked value.
#pragma once

#include "actors/durable/json_input.hpp"
#include "actors/durable/json_values.hpp"

#include <optional>
#include <string>

namespace quorate::api {

/// Returns the field or enumerator of `type` with that name in JSON or in the .proto file, or null.
const durable::layout* find_protobuf_member(const durable::layout& type, const std::string& name);

/// Returns the binary format, or else sets `problem`. A job's unknown fields are ignored, except in
/// an `Any`, whose schema the job doesn't record.
std::optional<std::string> protobuf_from_json(const durable::layout& schema, json_text value,
                                              json_source source, json_problem& problem);

} // namespace quorate::api
