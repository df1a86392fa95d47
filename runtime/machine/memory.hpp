// Estimates the memory use of the replicated data, and divides the memory limit.
#pragma once

#include "runtime/machine/machine.hpp"

#include <cstdint>
#include <optional>

namespace quorate::machine {

/// The memory that a process needs in addition to its memory limit.
inline constexpr std::uint64_t process_allowance_bytes = std::uint64_t{256} << 20;

/// Returns a member or learner that holds whole snapshots in memory, or null. O(replicas).
const node_record* find_doubling_replica(const membership::nodes_config& nodes);

/// Returns `allocated` if no member or learner needs whole snapshots in memory. O(replicas).
memory_model memory_model_of(const membership::nodes_config& nodes);

/// Returns the limit that applies to `state`, given the node's option. Zero means unlimited.
std::uint64_t effective_memory_limit(const machine& state, std::uint64_t configured) noexcept;

/// Estimates the memory for `keys` keys whose keys and values total `content` bytes, by the
/// `doubled` model. The result is an upper bound for the `allocated` model.
constexpr std::uint64_t estimate_memory(std::uint64_t keys, std::uint64_t content) noexcept {
  return 2 * content + keys * kv::store::key_overhead_bytes;
}

/// Returns the memory of keys and values by the state's model. O(1).
std::uint64_t store_memory_bytes(const machine& state) noexcept;
/// Returns the memory of the leases, including the leader's timers. O(1).
std::uint64_t leases_memory_bytes(const machine& state) noexcept;
/// Adds the sessions and the leases to `store_memory_bytes`. Excludes history, which is compacted
/// when memory is scarce. O(1).
std::uint64_t memory_bytes(const machine& state) noexcept;
/// Returns the share of the `configured` limit that the data and `growth_bytes` use by the
/// `doubled` model; zero if there is no limit.
std::uint64_t doubled_memory_percent(const machine& state, std::uint64_t configured,
                                     std::uint64_t growth_bytes) noexcept;

constexpr bool is_memory_scarce(std::uint64_t used_bytes, std::uint64_t limit) noexcept {
  return used_bytes >= limit / 4 * 3;
}

/// Returns the memory use above which the leader drops the results of completed jobs.
constexpr std::uint64_t job_results_memory_limit(std::uint64_t limit) noexcept {
  return limit / 8 * 7;
}

/// Returns how much memory the sessions and their cached replies may use under `limit`.
std::uint64_t sessions_memory_limit(std::uint64_t limit) noexcept;

/// Returns the number of bytes that internal keys may add to a store that has reached `limit`.
std::uint64_t internal_keys_reserve_bytes(std::uint64_t limit) noexcept;

/// Returns whether memory is scarce if the history counts too. O(1).
bool is_history_memory_scarce(const machine& state, std::uint64_t limit) noexcept;

/// Returns how many bytes of history to retain: at most an eighth of the memory limit. When memory
/// is scarce, only a minimum remains, which the later pages of a list need. If there are no watches
/// and no explicit history limit, the result is also capped at a quarter of the data size (with a
/// small minimum), because history enlarges snapshots and the log. O(1).
std::uint64_t history_bytes_to_retain(const machine& state, std::uint64_t limit,
                                      bool watched) noexcept;

/// Caps `wanted` at the share of the memory limit that history may use.
std::uint64_t cap_history_bytes(std::uint64_t limit, std::uint64_t wanted) noexcept;

/// Returns how much memory the replaced values may use that a snapshot in progress retains.
std::uint64_t snapshot_growth_bytes_max(std::uint64_t limit) noexcept;

/// Returns the default memory limit: three quarters of the process memory that remains after a
/// fixed allowance for the program and the log. The result leaves `process_allowance_bytes`, but is
/// at least a quarter of the process memory, and at most `limits::memory_limit_bytes_max`. Returns
/// 0 (unlimited) if the process memory is unknown.
std::uint64_t default_memory_limit(std::optional<std::uint64_t> process_memory) noexcept;

} // namespace quorate::machine
