// Validates store requests before they are proposed, so that all log entries are within the limits.
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "messages/kv.hpp"
#include "messages/store.hpp"
#include "runtime/base/limits.hpp"

#include <cstddef>
#include <string_view>

namespace quorate::kv {

/// Checks that a key is neither empty (`key_empty`) nor too long (`key_too_large`). O(1).
result<void> check_key(std::string_view key);
/// Returns `value_too_large` if the value exceeds the size limit. O(1).
result<void> check_value(std::string_view value);

/// Checks key and value. Returns `invalid_argument` for an unknown kind of precondition. O(1).
result<void> check_write(const write& input);

/// Checks any single-key request, including its sequence numbers (`invalid_argument`). O(1). Stores
/// a write's command in `decoded`, if given, to avoid decoding it twice.
result<void> check_request(const request& input, command* decoded = nullptr);

/// Returns the request's consistency level, or `linearizable` if it has none.
consistency consistency_of(const store_request& input) noexcept;
/// Returns null if this kind of request has no witness.
raft::read_witness* witness_in(store_request& input) noexcept;

/// Checks a request's encoding (`malformed`), transaction (runtime/kv/txn_rules.hpp), range,
/// durations and consistency level. O(steps^2).
result<void> check_request(const store_request& input, command* decoded = nullptr);
result<void> check_change(const change& input);

/// Returns `value_too_large` if a transaction of `bytes` bytes doesn't fit into a log entry.
result<void> check_request_size(std::size_t bytes);
/// Errors: `invalid_argument` for an invalid procedure name; `value_too_large`. O(1).
result<void> check_procedure_invocation(const procedure_invocation& input);
/// Validates the names, key range and token TTL of an auth change. Errors: `invalid_argument`,
/// `key_too_large`. O(1).
result<void> check_auth_change(const auth::change& input);

} // namespace quorate::kv
