// Connections of those who watch keys: what is said on one arrives in order, or the connection
// ends.
//
// Thread safety: none.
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

struct connection {
  std::size_t node = 0;
  std::uint64_t incarnation = 0; ///< Of its process.
  base::random rng;
  std::function<void(const kv::watch_notification&)> on_update;
  std::function<void()> on_closed; ///< The process has ended.
  micros last_request_at = 0;      ///< When the last call arrives,
  micros last_update_at = 0;       ///< and the last news.
};

using connections = std::map<kv::watcher_id, connection>;

} // namespace quorate::sim
