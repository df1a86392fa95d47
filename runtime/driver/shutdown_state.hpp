// The state of a graceful shutdown.
#pragma once

#include <cstdint>

namespace quorate::driver {

/// The progress of a graceful shutdown. The deadlines use a clock that excludes process pauses and
/// clock jumps, so that neither cuts the shutdown short.
struct shutdown_state {
  std::uint64_t handover_deadline_ms = 0; ///< Deadline for the leadership transfer.
  std::uint64_t flush_deadline_ms = 0;    ///< Deadline for pending writes to become durable.
  bool was_leader = false;                ///< The node was the leader during the shutdown.
  bool shutdown_announced = false;        ///< The shutdown notice was sent.
};

} // namespace quorate::driver
