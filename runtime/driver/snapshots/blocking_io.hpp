// Runs the node's snapshot loader and file writer to completion, for the tools that restore or
// recover a data directory. They hold only a few pieces of a snapshot in memory.
//
// Thread safety: functions without shared state. They block on the disk.
#pragma once

#include "runtime/machine/machine.hpp"
#include "runtime/storage/paged_disk.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace quorate::driver {

inline constexpr std::size_t tool_piece_bytes = std::size_t{1} << 20;
inline constexpr storage::paging_options tool_paging{tool_piece_bytes, 0, nullptr};

/// `disk` may be null if the snapshot is in memory. Errors: `malformed`, and those of the disk.
result<machine::machine> load_snapshot(std::shared_ptr<const raft::snapshot> source,
                                       storage::paged_disk* disk);

/// Encodes a snapshot of `state`. Stops at the first error of `consume`.
result<void> for_each_snapshot_piece(
  machine::machine& state,
  const std::function<result<void>(std::string piece, bool is_last)>& consume);

/// Writes a snapshot of `state` to a new file, and sets `out.file`. Errors: those of the disk.
result<void> write_snapshot_file(machine::machine& state, storage::paged_disk& disk,
                                 std::uint64_t last_file_number, raft::snapshot& out);

} // namespace quorate::driver
