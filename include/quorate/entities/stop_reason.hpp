// The reasons for which quorate stops an entity.
#pragma once

#include <cstdint>

namespace quorate {

/// The result of `entity::stop_reason`. For every reason except `shard_lost`, the process still
/// owns the shard, so an exit handler can write under `shard::still_held`.
enum class stop_reason : std::uint8_t {
  none,       ///< quorate hasn't asked the actor to stop.
  idle,       ///< The idle timeout, `entities_options::quiet_time`, has expired.
  requested,  ///< The entity called `entity::passivate`.
  capacity,   ///< The entity was the least recently used at `entities_options::actors_max`.
  rebalance,  ///< The shard moves to another process.
  shutdown,   ///< The process shuts down gracefully, or leaves the set.
  shard_lost, ///< The process's lease has expired; another process may already own the shard.
};

} // namespace quorate
