// What may be asked of the store. Checked before anything is proposed, so that what stands in the
// log is known to be within bounds.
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

/// How long keys and values may be.
struct size_limits {
  std::size_t key = limits::key_bytes_max;
  std::size_t value = limits::value_bytes_max;
};
/// As long as a member of 0.1.0 may apply the write.
inline constexpr size_limits legacy_size_limits{limits::legacy_key_bytes_max,
                                                limits::legacy_value_bytes_max};

/// `key_empty` or `key_too_large`. O(1).
result<void> check_key(std::string_view key, const size_limits& max_sizes = {});
/// `value_too_large`. O(1).
result<void> check_value(std::string_view value, const size_limits& max_sizes = {});

/// As for key and value, or `invalid_argument` for a precondition that doesn't exist. O(1).
result<void> check_write(const write& input, const size_limits& max_sizes = {});

/// The same for any request, and `invalid_argument` for sequence numbers that no client counts.
/// O(1). `read` gets the command of a write, so that nobody has to read it again.
result<void> check_request(const request& input, const size_limits& max_sizes = {},
                           command* decoded = nullptr);

/// How new the answer has to be: `linearizable` where nobody chooses.
consistency consistency_of(const store_request& input) noexcept;

/// `malformed`, or what is wrong with a transaction (runtime/kv/txn_rules.hpp), a range, a time or
/// a level. O(steps²).
result<void> check_request(const store_request& input, command* decoded = nullptr);
result<void> check_change(const change& input);

/// `value_too_large` if a transaction of that size doesn't fit into a log entry.
result<void> check_request_size(std::size_t bytes);
/// `invalid_argument` for a name that no procedure can have, `value_too_large`. O(1).
result<void> check_invocation(const invocation& input);
/// `invalid_argument`, `key_too_large`. O(1).
result<void> check_auth_change(const auth::change& input);

} // namespace quorate::kv
