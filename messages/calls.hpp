// What processes say to each other when one asks the holder of a shard.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/types.hpp"
#include "messages/inspect.hpp"

#include <cstdint>
#include <string>
#include <variant>

namespace quorate::calls {

/// From now on, this connection has calls to shards alone. Not answered.
struct open_channel {
  /// Drawn once by the process that asks. Its next connection ends the one before, so that nothing
  /// which is still on its way there comes behind what the process says later.
  std::uint64_t caller = 0;
};

/// A call to the holder of a shard. Answered by `reply`, or by `wire::call_refused`: then nobody
/// has seen it, and the caller may ask the next holder.
struct request {
  std::string shards; ///< The name of the set.
  std::uint32_t number = 0;
  revision token{}; ///< Of the holder that the caller means.
  /// Rises when a call of the caller for this shard was refused: all others of that round are, too,
  /// so that they stay in order.
  std::uint64_t round = 0;
  std::uint64_t timeout_ms = 0; ///< So long the caller waits from now on.
  std::string key;
  shared_bytes input;
  std::uint32_t count = 0; ///< The caller's shard count; zero: unknown, as from release 0.3.0.
};

/// What the holder has answered.
struct reply {
  std::variant<shared_bytes, error> content;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, open_channel> inspect(Inspector& f, open_channel& x) {
  return f.object(x).fields(f.field("caller", x.caller));
}

template <class Inspector>
inspected<Inspector, request> inspect(Inspector& f, request& x) {
  return f.object(x).fields(f.field("shards", x.shards), f.field("number", x.number),
                            f.field("token", x.token), f.field("round", x.round),
                            f.field("at_most_ms", x.timeout_ms), f.field("key", x.key),
                            f.field("input", x.input));
}

/// Since feature level 5 (runtime/wire/late_fields.hpp).
template <class Visitor>
void late_fields(Visitor& f, request& x) {
  f(1, x.count);
}

template <class Inspector>
inspected<Inspector, reply> inspect(Inspector& f, reply& x) {
  return f.object(x).fields(f.field("content", x.content));
}

} // namespace quorate::calls
