// Takes a snapshot in one call, for tools that have no other work to interleave.
#pragma once

#include "runtime/machine/machine.hpp"

#include <cstddef>
#include <string>
#include <utility>

namespace quorate::machine {

/// Returns the same bytes as `machine::encode_snapshot`, but holds them in memory only once.
inline std::string take_whole_snapshot(machine& state) {
  constexpr std::size_t slice_bytes = std::size_t{16} << 20;
  state.begin_snapshot();
  for (;;)
    if (auto finished = state.continue_snapshot(slice_bytes))
      return std::move(finished->second);
}

} // namespace quorate::machine
