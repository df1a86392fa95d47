// What the replicated data takes in memory, and what is refused because it would take too much.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "runtime/machine/machine.hpp"

#include <cstdint>
#include <optional>

namespace quorate::machine {

/// Keys, values and sessions, about, with the snapshot that is beside them at times. History isn't
/// in it: when memory is scarce, it goes, all but the last change. O(1).
std::uint64_t memory_bytes(const machine& state) noexcept;
std::uint64_t memory_bytes(const kv::store& state) noexcept;

/// Why a client's command isn't proposed while `memory_bytes` is `limit` or more; `none`: it may
/// be. What is in the log is applied by everybody, whatever they have, so it is for the leader to
/// judge, by what is applied. These are taken:
///
/// - what has no put: to erase is the way out, and to do that takes a session;
/// - puts that, each on its own, add nothing to what their keys have;
/// - a write that frees at least as much as it adds, by the branches that it would take now, up to
///   `limits::memory_excess_bytes_max` above the limit;
/// - puts of the cluster's own keys alone (runtime/kv/own_keys.hpp), up to `own_keys_reserve` above
///   the limit.
///
/// O(1) below the limit. Above it O(size of the command + keys that it compares), as for its
/// execution; of what it erases, no more is looked at than what it puts takes. `limit` zero: there
/// is none.
error check_memory_limit(const machine& state, const shared_bytes& command, std::uint64_t limit);

/// How far the cluster's own keys may go beyond that limit.
std::uint64_t internal_keys_reserve(std::uint64_t limit) noexcept;

/// How much history is kept where data may take that much memory: none when that gets scarce, and
/// an eighth of `limit` at most. Where nobody watches and nobody has set a limit, it is a quarter
/// of the data, or a little where there is little: snapshots and the log are longer by it. O(1).
std::uint64_t history_bytes_to_retain(const machine& state, std::uint64_t limit,
                                      bool watched) noexcept;

/// So much of the history that is wanted as the limit allows at best.
std::uint64_t cap_history_bytes(std::uint64_t limit, std::uint64_t wanted) noexcept;

/// The limit where the operator sets none, in a process that may have so much memory: three
/// quarters of what the program and its log leave, and a quarter of all at least; never more than
/// `limits::memory_limit_bytes_max`. 0, no limit, if it isn't known.
std::uint64_t default_memory_limit(std::optional<std::uint64_t> process_memory) noexcept;

} // namespace quorate::machine
