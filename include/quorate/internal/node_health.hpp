// Interprets a node's counters and notices, for the command, the probes and the log.
#pragma once

#include <quorate/counter_info.hpp>
#include <quorate/export.hpp>
#include <quorate/notice.hpp>
#include <quorate/status.hpp>

#include <vector>

namespace quorate {

/// Returns every counter of this release, sorted by name.
QUORATE_EXPORT const std::vector<counter_info>& all_counters();

/// Whether its disk was given something to write, and has neither done it nor failed for two
/// election timeouts. By its counters: `storage_hangs_total` is ahead of
/// `storage_hangs_ended_total`.
QUORATE_EXPORT bool disk_hangs(const node_status& x) noexcept;

/// How much of the memory that a node's data may take is taken; 1: all of it, and if the node
/// leads, it refuses with `memory_full` what would add to it. Zero: there is no limit, or the node
/// has no data. By its counters `memory_bytes` and `memory_limit_bytes`.
QUORATE_EXPORT double memory_taken(const node_status& x) noexcept;

/// From here on it is time to erase keys, or to let the data have more.
inline constexpr double memory_taken_alarm = 0.8;

/// Returns `ready` also for a node without a log.
QUORATE_EXPORT replica_condition condition_of(const node_status& x) noexcept;

/// Returns whether the notice needs an operator's attention. A lost leader alone doesn't.
QUORATE_EXPORT bool is_trouble(const notice& event) noexcept;

} // namespace quorate
