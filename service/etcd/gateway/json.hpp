// Converts messages and errors to and from the gateway's JSON. Like etcd, it uses protobuf's JSON
// mapping.
//
// Thread safety: pure functions.
#pragma once

#include "service/etcd/rpc/outcome.hpp"

#include <google/protobuf/message.h>

#include <string>
#include <string_view>

namespace quorate::etcd {

/// Serializes `message` with the field names of the .proto files, omitting default values.
std::string json_of(const google::protobuf::Message& message);

/// Parses JSON, accepting snake_case or camelCase names and quoted numbers. Ignores unknown fields;
/// empty input yields an empty message.
outcome read_json(const std::string& text, google::protobuf::Message& message);

/// Returns the response body for a failed RPC.
std::string json_of(const outcome& result);
/// Returns the JSON error object that is sent as the last line of a failed stream.
std::string stream_error_json(const outcome& result);

int http_status_of(status_code code) noexcept;

} // namespace quorate::etcd
