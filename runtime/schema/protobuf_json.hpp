// Converts a protobuf message to protobuf's JSON by its schema. protobuf's own converter would need
// the message's code, which tools lack, as does a worker of another release.
//
// Thread safety: a function without shared state. It accepts any input.
#pragma once

#include "runtime/schema/layout_json.hpp"

#include <string>
#include <string_view>

namespace quorate::durable::protobuf {

/// All forms but `json_form::api` keep unknown fields. Errors: `invalid_argument`, with a text that
/// starts with a verb.
result<std::string> to_json(const layout& schema, std::string_view bytes, json_form form);

} // namespace quorate::durable::protobuf
