// Translates writes and transactions between etcd's messages and the types of the store's client.
//
// Thread safety: functions without shared state.
#pragma once

#include "etcd/proto/rpc.pb.h"
#include "service/etcd/rpc/cluster.hpp"
#include "service/etcd/rpc/outcome.hpp"
#include "service/etcd/rpc/ranges.hpp"

#include <quorate/txn.hpp>

namespace quorate::etcd {

// -- request validation, as in etcd ---------------------------------------------------------------

/// `bytes_max` limits the size of a request that writes.
outcome validate_request(const pb::PutRequest& request,
                         std::size_t bytes_max = default_request_bytes_max);
outcome validate_request(const pb::DeleteRangeRequest& request,
                         std::size_t bytes_max = default_request_bytes_max);
/// Validates a transaction, except for duplicate keys, which the store detects.
outcome validate_request(const pb::TxnRequest& request,
                         std::size_t bytes_max = default_request_bytes_max);

// -- requests -------------------------------------------------------------------------------------

/// Returns whether the request has no options, so that the cheaper `client::put` overload suffices.
bool only_sets_value(const pb::PutRequest& request);

/// Returns whether either branch contains a put, at any nesting depth.
bool has_put(const pb::TxnRequest& request);

put_request to_store_request(const pb::PutRequest& request);
erase_request to_store_request(const pb::DeleteRangeRequest& request);
txn to_store_request(const pb::TxnRequest& request);

// -- responses, except for their headers ----------------------------------------------------------

void fill_proto(pb::PutResponse& to, put_result from);
void fill_proto(pb::DeleteRangeResponse& to, erase_result from);
void fill_proto(pb::TxnResponse& out, const pb::TxnRequest& request, txn_result from);

} // namespace quorate::etcd
