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
  std::uint64_t life = 0; ///< Of its process.
  base::random draw;
  std::function<void(const kv::watch_notification&)> hears;
  std::function<void()> closed; ///< The process has ended.
  micros there = 0;             ///< When the last call arrives,
  micros back = 0;              ///< and the last news.
};

using connections = std::map<kv::watcher_id, connection>;

} // namespace quorate::sim
