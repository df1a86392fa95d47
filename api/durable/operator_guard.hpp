// Decides whether the sender of an operator's request may read or write a set's entities. The
// permission to call the set isn't enough.
//
// Thread safety: `authorize` may be called from any thread.
#pragma once

#include "quorate/client.hpp"
#include "quorate/principal.hpp"
#include "quorate/shard.hpp"
#include "runtime/durable/callers.hpp"

#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>

namespace quorate::api {

enum class operator_access : std::uint8_t { read, write };

/// Checks the permission of `store` by a request that changes nothing. Blocks.
result<void> check_operator_access(client store, const std::string& set, operator_access needed);

class operator_guard {
public:
  /// `store` must be a node's client. Blocks. Errors: `permission_denied`, and those of a request.
  result<void> authorize(const client& store, const std::string& set, const incoming_call& call,
                         const durable::caller_info& from, operator_access needed);

private:
  /// Guards the members below. Is held during a check, so that concurrent requests share it.
  std::mutex mutex_;
  std::string last_writer_;
  std::chrono::steady_clock::time_point last_writer_until_;
};

} // namespace quorate::api
