// Estimates the memory use of the replicated data, and divides the memory limit.
#pragma once

#include "runtime/machine/machine.hpp"

#include <cstdint>
#include <optional>

namespace quorate::machine {

/// Estimates the memory for `keys` keys whose keys and values total `content` bytes. The bytes
/// count twice, because a snapshot copies them.
constexpr std::uint64_t estimate_memory(std::uint64_t keys, std::uint64_t content) noexcept {
  return 2 * content + keys * kv::store::key_overhead_bytes;
}

/// Estimates the memory of keys, values, sessions and one snapshot. Excludes history, which is
/// compacted to the last change when memory is scarce. O(1).
std::uint64_t memory_bytes(const machine& state) noexcept;
std::uint64_t memory_bytes(const kv::store& state) noexcept;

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
