// Decides whether the sender of an operator's request, or of an unexposed message, may read or
// write a set's entities. The permission to call the set isn't enough.
//
// Thread safety: all methods may be called from any thread.
#pragma once

#include "quorate/client.hpp"
#include "quorate/principal.hpp"
#include "quorate/shard.hpp"
#include "runtime/durable/callers.hpp"

#include <chrono>
#include <cstdint>
#include <map>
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
  /// Checks the permission to write. Sees a revocation at most a second after the node. Like
  /// `authorize` otherwise.
  result<void> authorize_writer(const client& store, const std::string& set, const principal& user);

private:
  /// Guards the members below. Is held during a check, so that concurrent requests share it.
  std::mutex mutex_;
  std::uint64_t auth_revision_ = 0;
  /// The users that were permitted at that revision, and until when they need no check.
  std::map<std::string, std::chrono::steady_clock::time_point> writers_;
};

} // namespace quorate::api
