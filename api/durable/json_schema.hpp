// Describes the JSON of durable entities' messages and replies for OpenAPI.
#pragma once

#include "runtime/schema/layout.hpp"

#include <string>

namespace quorate::api {

/// Returns a schema object of OpenAPI 3.0. A reply has all its fields, but a message may omit any.
std::string json_schema_of(const durable::layout& type, bool is_reply);

} // namespace quorate::api
