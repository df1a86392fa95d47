// Estimates the memory use of the replicated data, and enforces the memory limit.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "runtime/machine/machine.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace quorate::machine {

/// Estimates the memory of keys, values, sessions and one snapshot. Excludes history, which is
/// compacted to the last change when memory is scarce. O(1).
std::uint64_t memory_bytes(const machine& state) noexcept;
std::uint64_t memory_bytes(const kv::store& state) noexcept;

/// Returns `memory_full` if `command` must not be proposed because `memory_bytes` has reached
/// `limit`. Replicas must apply every log entry, so only the leader checks this, against its
/// applied state. These commands are still accepted:
///
/// - commands without puts, since clients need deletions and sessions to free memory;
/// - puts that don't enlarge any key;
/// - writes whose currently selected branches free at least as much as they add, up to
///   `limits::memory_overshoot_bytes_max` above the limit;
/// - puts of only internal keys (runtime/kv/internal_keys.hpp), up to `internal_keys_reserve_bytes`
/// above
///   the limit.
///
/// O(1) below the limit, else O(size of the command + keys compared); deleted keys are scanned only
/// until they offset the puts. A transaction whose comparisons visit more than `compared_keys_max`
/// keys counts as adding data. A `limit` of zero means unlimited.
error check_memory_limit(const machine& state, const shared_bytes& command, std::uint64_t limit,
                         std::size_t compared_keys_max = SIZE_MAX);

/// Returns an upper bound of what applying `command` adds to the store's `memory_bytes`. O(steps).
std::uint64_t memory_growth_max(const shared_bytes& command);

/// Returns how much memory the sessions and their cached replies may use under `limit`.
std::uint64_t sessions_memory_limit(std::uint64_t limit) noexcept;

/// Returns true if a client needs `command` to empty the store: a deletion, a compaction, the
/// revocation of a lease, or a new session. O(size of the command).
bool only_removes_data(const shared_bytes& command);

/// Returns the number of bytes by which internal keys may exceed `limit`.
std::uint64_t internal_keys_reserve_bytes(std::uint64_t limit) noexcept;

/// Returns how many bytes of history to retain: at most an eighth of the memory limit, and none
/// when memory is scarce. If there are no watches and no explicit history limit, the result is also
/// capped at a quarter of the data size (with a small minimum), because history enlarges snapshots
/// and the log. O(1).
std::uint64_t history_bytes_to_retain(const machine& state, std::uint64_t limit,
                                      bool watched) noexcept;

/// Caps `wanted` at the share of the memory limit that history may use.
std::uint64_t cap_history_bytes(std::uint64_t limit, std::uint64_t wanted) noexcept;

/// Returns the default memory limit: three quarters of the process memory that remains after a
/// fixed allowance for the program and the log. The result is at least a quarter of the process
/// memory, and at most `limits::memory_limit_bytes_max`. Returns 0 (unlimited) if the process
/// memory is unknown.
std::uint64_t default_memory_limit(std::optional<std::uint64_t> process_memory) noexcept;

} // namespace quorate::machine
