// The state of a graceful shutdown.
#pragma once

#include "quorate/result.hpp"
#include "runtime/driver/vote_handover.hpp"

#include <cstdint>
#include <optional>

namespace quorate::driver {

/// The progress of a graceful shutdown: the hand-over of the vote, the leadership transfer, and the
/// flush. The deadlines use a clock that excludes process pauses and clock jumps, so that neither
/// cuts the shutdown short.
struct shutdown_state {
  /// Maximum number of election timeouts for which a shutdown waits for pending disk writes.
  /// Exiting without them is safe, because it is equivalent to a crash.
  static constexpr std::uint64_t flush_wait_election_timeouts = 2;

  /// Ends the hand-over, and starts the other phases.
  void start_deadlines(const local_node& node) noexcept {
    handover.reset();
    transfer_deadline_ms = node.awake_ms + node.election_timeout_ms();
    flush_deadline_ms = node.awake_ms + flush_wait_election_timeouts * node.election_timeout_ms();
  }

  std::optional<vote_handover> handover;  ///< Set during the hand-over. The deadlines start later.
  error failure;                          ///< The outcome of the hand-over.
  std::uint64_t transfer_deadline_ms = 0; ///< Deadline for the leadership transfer.
  std::uint64_t flush_deadline_ms = 0;    ///< Deadline for pending writes to become durable.
  bool was_leader = false;                ///< The node was the leader after the hand-over.
  bool shutdown_announced = false;        ///< The shutdown notice was sent.
};

} // namespace quorate::driver
