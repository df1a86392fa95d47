// Marks the shard calls that a handler or an entity makes as nested calls.
#pragma once

#include "runtime/sharding/calls/outbound_calls.hpp"
#include "runtime/sharding/calls/started_call.hpp"

#include <cstdint>
#include <memory>
#include <utility>

namespace quorate::api {

class shard_set_calls;

/// The handler or entity that makes a call.
struct call_origin {
  std::weak_ptr<shard_set_calls> set;
  calls::calling_shard shard;
  std::uint32_t depth = 0; ///< The depth of the call that is being handled.
  /// The call whose `on_call` is running on this thread. Zero in an entity or a callback.
  calls::started_call_id handler{};
  bool is_exit_handler = false;
};

/// While this scope exists, the outgoing calls of this thread have the given origin, or none.
class call_origin_scope {
public:
  explicit call_origin_scope(const call_origin* origin) noexcept
    : previous_(std::exchange(current, origin)) {
    // nop
  }
  call_origin_scope(const call_origin_scope&) = delete;
  call_origin_scope& operator=(const call_origin_scope&) = delete;
  ~call_origin_scope() {
    current = previous_;
  }

  static inline thread_local const call_origin* current = nullptr;

private:
  const call_origin* const previous_;
};

} // namespace quorate::api
