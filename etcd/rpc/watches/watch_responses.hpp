// Translates between etcd's messages about watches and those of a `watch_multiplexer`.
//
// Thread safety: functions without shared state.
#pragma once

#include "etcd/proto/rpc.pb.h"
#include "etcd/rpc/headers.hpp"
#include "etcd/rpc/watches/pure/watch_messages.hpp"

#include <optional>

namespace quorate::etcd {

watch_creation to_store(const pb::WatchCreateRequest& request);
/// None: it asks for nothing.
std::optional<watch_request> request_of(const pb::WatchRequest& request);

/// `known` takes note of its revision.
pb::WatchResponse to_message(watch_response response, headers& known);

} // namespace quorate::etcd
