// Types passed between `inbound_calls` and the code that runs handlers: a thread or an
// `entity_table`.
#pragma once

#include "quorate/entities/stop_reason.hpp"
#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "messages/calls.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::calls {

/// Identifies a caller's connection. Zero stands for this process.
using caller_id = strong<struct caller_id_tag, std::uint64_t>;
/// Identifies a started call. Increases in the order in which calls start.
using started_call_id = strong<struct run_id_tag, std::uint64_t>;

/// The drain of a shard that is handed off.
struct drain_start {
  stop_reason reason{};
  std::uint64_t at_ms = 0;
};

struct started_call {
  started_call_id id{};
  caller_id caller{};
  request content; ///< Has the depth of the deepest call that was queued behind this call.
  std::uint64_t deadline_ms = 0;
  /// How many actors have terminated with this call in their mailbox, without handling any message.
  std::uint32_t failed_activations = 0;
  std::optional<drain_start> drain{}; ///< Set if the call starts in a draining shard.
  std::uint64_t arrived_ms = 0;
  /// A handler that has a queue of its own should drop the call at this time.
  std::uint64_t start_by_ms = 0;
  bool has_found_key_idle = false; ///< The call has waited only for a thread.
};

/// A started call whose caller has left.
struct cancelled_call {
  started_call_id id{};
  std::string key;
};

inline error waited_too_long_error() {
  return make_error(errc::overloaded,
                    "The call has waited too long for its handler. Retry after a backoff.");
}

inline error cancelled_call_error() {
  return make_error(errc::overloaded, "The caller has left while the call was held up in a queue.");
}

/// A shard in which no call and no entity runs any more.
struct drained_shard {
  std::uint32_t number = 0;
  bool is_graceful = true; ///< False if an entity had to be killed.
};

/// A batch of events that `inbound_calls` passes to an `entity_table`.
struct entity_input {
  std::vector<started_call_id> finished_calls;
  std::vector<started_call> started_calls;
  std::vector<started_call_id> calls_blocking_others; ///< Running calls that block a queued call
                                                      ///< for the same key.
  std::vector<std::pair<std::uint32_t, stop_reason>> shards_to_drain;
};

/// The results that an `entity_table` returns to `inbound_calls`. Must be applied before the next
/// input is taken, or a later call could overtake a requeued call.
struct entity_output {
  std::vector<std::pair<started_call_id, error>> failed_calls;
  /// Calls that no handler has seen, in their original order for each key.
  std::vector<started_call> calls_to_requeue;
  /// Calls without a reply whose actor is gone. They must no longer block their key's queue.
  std::vector<started_call_id> calls_to_unblock;
  /// Draining shards in which no more calls may start; the next owner gets those calls.
  std::vector<std::uint32_t> shards_to_close;
  std::vector<drained_shard> drained_shards;
};

} // namespace quorate::calls
