// Converts between etcd's watch messages and the types of `watch_multiplexer`.
//
// Thread safety: functions without shared state.
#pragma once

#include "etcd/proto/rpc.pb.h"
#include "service/etcd/rpc/headers.hpp"
#include "service/etcd/rpc/watches/pure/watch_messages.hpp"

#include <optional>

namespace quorate::etcd {

watch_create_request to_create_request(const pb::WatchCreateRequest& request);
/// Converts a protobuf watch request. Returns `nullopt` if it is empty.
std::optional<watch_request> to_watch_request(const pb::WatchRequest& request);

/// Converts a response to protobuf, and records its revision in `header_source`.
pb::WatchResponse to_proto_response(watch_response response, headers& header_source);

} // namespace quorate::etcd
