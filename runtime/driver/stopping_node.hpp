// The state of a node that stops in order.
#pragma once

#include <cstdint>

namespace quorate::driver {

/// How far a node has come that stops in order. Times are those in which it was awake: a clock that
/// leaps must not cut them short.
struct stopping_node {
  std::uint64_t handover_deadline_ms = 0; ///< Then the node says goodbye, even if nobody has taken
                                          ///< over.
  std::uint64_t flush_deadline_ms = 0;    ///< Then the process may end, even if its disk hasn't
                                          ///< answered.
  bool was_leader = false;                ///< It led when it was asked, or since.
  bool departed = false;                  ///< It has said goodbye.
};

} // namespace quorate::driver
