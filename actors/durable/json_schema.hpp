// Describes the JSON of exposed messages and their replies as schema objects of OpenAPI 3.0.
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/durable.hpp"

#include <string>

namespace quorate::api {

/// A reply has all its fields, but a message may omit those that aren't required. So a struct has
/// two components: `NAME` in replies, and `NAME_input` in messages.
exposed_message describe_message(std::string name, const detail::type_description& message,
                                 const detail::type_description& reply, bool is_lenient = false);

} // namespace quorate::api
