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

/// The maximum sizes of keys and values.
struct size_limits {
  std::size_t max_key_bytes = limits::key_bytes_max;
  std::size_t max_value_bytes = limits::value_bytes_max;
};
/// The limits while a member running 0.1.0 may have to apply the write.
inline constexpr size_limits legacy_size_limits{limits::legacy_key_bytes_max,
                                                limits::legacy_value_bytes_max};

/// Checks that a key is neither empty (`key_empty`) nor too long (`key_too_large`). O(1).
result<void> check_key(std::string_view key, const size_limits& max_sizes = {});
/// Returns `value_too_large` if the value exceeds the size limit. O(1).
result<void> check_value(std::string_view value, const size_limits& max_sizes = {});

/// Checks key and value. Returns `invalid_argument` for an unknown kind of precondition. O(1).
result<void> check_write(const write& input, const size_limits& max_sizes = {});

/// Checks any single-key request, including its sequence numbers (`invalid_argument`). O(1). Stores
/// a write's command in `decoded`, if given, to avoid decoding it twice.
result<void> check_request(const request& input, const size_limits& max_sizes = {},
                           command* decoded = nullptr);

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
