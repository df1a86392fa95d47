// Simulated watch connections, which deliver messages in order until they close.
//
// Thread safety: not thread-safe.
#pragma once

#include "messages/watch.hpp"
#include "runtime/base/random.hpp"
#include "runtime/kv/watches.hpp"
#include "tests/sim/cluster/events.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>

namespace quorate::sim {

struct watch_connection {
  std::size_t node = 0;
  std::uint64_t incarnation = 0; ///< The incarnation of the node's process.
  base::random rng;
  std::function<void(const kv::watch_notification&)> on_update;
  std::function<void()> on_closed; ///< Called when the node's process exits.
  micros last_request_arrival = 0; ///< When the most recently sent request arrives at the node.
  micros last_update_arrival = 0;  ///< When the most recently sent update arrives at the client.
};

using watch_connection_map = std::map<kv::watcher_id, watch_connection>;

} // namespace quorate::sim
