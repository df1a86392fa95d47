// Translates ranges between etcd's messages and the types of the store's client.
//
// Thread safety: functions without shared state.
#pragma once

#include "etcd/proto/rpc.pb.h"
#include "service/etcd/rpc/outcome.hpp"

#include <quorate/range.hpp>
#include <quorate/txn.hpp>

#include <string>

namespace quorate::etcd {

namespace pb = ::etcdserverpb;

/// Converts an etcd range, in which an empty `end` means a single key and a zero byte means no
/// upper bound.
key_range to_key_range(const std::string& key, const std::string& end);

/// Validates the request as etcd does before reading the store.
outcome validate_request(const pb::RangeRequest& request);

range_request to_store_request(const pb::RangeRequest& request);

/// Fills the response except for its header. Applies the sort order, the limit and `keys_only`
/// where the store has not done so.
void fill_proto(pb::RangeResponse& response, const pb::RangeRequest& request, range_result found);

void fill_proto(mvccpb::KeyValue& message, key_value from);

} // namespace quorate::etcd
