// Messages and errors as the JSON that clients of the gateway read and write. Protobuf's own rules
// for it are etcd's, too.
//
// Thread safety: pure functions.
#pragma once

#include "etcd/rpc/outcome.hpp"

#include <google/protobuf/message.h>

#include <string>
#include <string_view>

namespace quorate::etcd {

/// Fields have their names from the definitions, and are left out if they have their default
/// values.
std::string json_of(const google::protobuf::Message& message);

/// Reads both forms of names, and numbers also from strings. Unknown fields are ignored, and an
/// empty text is an empty message.
outcome read_json(const std::string& text, google::protobuf::Message& message);

/// The body of the response to a call that has failed.
std::string json_of(const outcome& result);
/// The last line of a stream that has failed.
std::string stream_error_json(const outcome& result);

int http_status_of(status_code code) noexcept;

} // namespace quorate::etcd
