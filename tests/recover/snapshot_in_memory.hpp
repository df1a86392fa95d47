// The `snapshot_writer` of the tests whose storage has no snapshot files.
#pragma once

#include "runtime/machine/machine.hpp"

namespace quorate::recover {

inline result<void> snapshot_in_memory(const machine::machine& state, raft::snapshot& out) {
  out.image = state.encode_snapshot();
  return {};
}

} // namespace quorate::recover
