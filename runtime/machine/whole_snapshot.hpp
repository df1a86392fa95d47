// Takes or reads a snapshot in one call, for tools that have no other work to interleave.
#pragma once

#include "runtime/base/large_pages.hpp"
#include "runtime/machine/machine.hpp"

#include <cstddef>
#include <string>

namespace quorate::machine {

/// Returns the same bytes as `machine::encode_snapshot`, but holds them in memory only once.
inline std::string take_whole_snapshot(machine& state) {
  constexpr std::size_t slice_bytes = std::size_t{16} << 20;
  state.begin_snapshot();
  std::string out;
  base::reserve_in_large_pages(out, state.snapshot_bytes_max());
  while (!state.continue_snapshot(out, slice_bytes)) {
    // nop
  }
  return out;
}

/// Returns the nodes config of a snapshot, without building a store that has history.
/// Errors: `malformed`.
result<membership::nodes_config> read_nodes_config(std::string_view image);

} // namespace quorate::machine
