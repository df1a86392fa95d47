// Messages for calls from one process to the owner of a shard.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/types.hpp"
#include "messages/inspect.hpp"

#include <cstdint>
#include <string>
#include <variant>

namespace quorate::calls {

/// Calls that are nested more deeply count as this deep.
inline constexpr std::uint32_t depth_max = 16;

/// A relay puts this byte in front of a `request::caller_info` that isn't empty.
inline constexpr char relayed_caller_mark = 'R';

/// Dedicates the connection to shard calls. Has no reply.
struct open_channel {
  /// A random id of the calling process. A new connection with the same id closes the previous one,
  /// so that old calls still in flight can't arrive after newer calls.
  std::uint64_t caller_process_id = 0;
};

/// A call to the owner of a shard. The reply is `reply` or `wire::call_refused`. A refused call has
/// not reached a handler, so the caller may retry it at the next owner.
struct request {
  std::string shard_set_name; ///< The name of the shard set.
  std::uint32_t shard_number = 0;
  revision fencing_token{}; ///< The fencing token of the intended owner.
  /// Preserves call order across retries. The caller increments this number when one of its calls
  /// to the shard is refused, and the owner refuses the remaining calls that carry an older number.
  std::uint64_t retry_round = 0;
  std::uint64_t timeout_ms = 0; ///< The time remaining until the caller's deadline.
  std::string key;
  shared_bytes input;
  /// The number of shards in the set according to the caller. Zero if unknown.
  std::uint32_t shard_count = 0;
  /// Describes the input to the layer that handles the call.
  shared_bytes metadata{};
  /// The number of handlers in the chain of calls that led to this call; a call is nested if its
  /// depth isn't zero.
  std::uint32_t depth = 0;
  /// The receiver passes the call on to the shard's owner. Sent only to fenced hosts.
  bool needs_relay = false;
  /// With the `tracestate` (runtime/base/trace_context.hpp).
  std::string traceparent{};
  /// Makes this message a notice that the caller of an earlier call to `key` has left. A notice has
  /// no fencing token, so every release answers it with a refusal.
  std::uint64_t cancelled_call_id = 0;
  std::string caller_info{}; ///< See runtime/durable/callers.hpp. Releases before 0.7.0 ignore it.
};

/// The shard owner's reply.
struct reply {
  std::variant<shared_bytes, error> content;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, open_channel> inspect(Inspector& f, open_channel& x) {
  return f.object(x).fields(f.field("caller", x.caller_process_id));
}

template <class Inspector>
inspected<Inspector, request> inspect(Inspector& f, request& x) {
  return f.object(x).fields(f.field("shards", x.shard_set_name), f.field("number", x.shard_number),
                            f.field("token", x.fencing_token), f.field("round", x.retry_round),
                            f.field("at_most_ms", x.timeout_ms), f.field("key", x.key),
                            f.field("input", x.input));
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, request& x) {
  f(1, x.shard_count);
  f(2, x.metadata);
  f(3, x.depth);
  f(4, x.needs_relay);
  f(5, x.traceparent);
  f(6, x.cancelled_call_id);
  f(7, x.caller_info);
}

template <class Inspector>
inspected<Inspector, reply> inspect(Inspector& f, reply& x) {
  return f.object(x).fields(f.field("content", x.content));
}

} // namespace quorate::calls
