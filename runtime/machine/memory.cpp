#include "runtime/machine/memory.hpp"

#include "runtime/base/limits.hpp"

#include <algorithm>

namespace quorate::machine {

namespace {

/// Memory set aside for the program and its log. An empty node needs a third of this amount, and a
/// node retains 32 MiB or more of log for lagging followers.
constexpr std::uint64_t process_overhead_bytes = std::uint64_t{96} << 20;

/// History gets at most 1/8 of the memory limit, or 1/4 including its copy in a snapshot.
constexpr std::uint64_t history_memory_divisor = 8;

} // namespace

std::uint64_t memory_bytes(const kv::store& state) noexcept {
  return estimate_memory(state.size(), state.key_value_bytes());
}

std::uint64_t memory_bytes(const machine& state) noexcept {
  return memory_bytes(state.store()) + state.sessions().memory_bytes();
}

std::uint64_t cap_history_bytes(std::uint64_t limit, std::uint64_t wanted) noexcept {
  return limit == 0 ? wanted : std::min(wanted, limit / history_memory_divisor);
}

std::uint64_t history_bytes_to_retain(const machine& state, std::uint64_t limit,
                                      bool watched) noexcept {
  const auto& store = state.store();
  auto wanted = store.history_limit_bytes();
  if (!watched && !store.has_explicit_history_limit())
    wanted = std::min(wanted, std::max(store.key_value_bytes() / limits::unwatched_history_divisor,
                                       limits::unwatched_history_bytes_min));
  if (limit == 0)
    return wanted;
  const auto with_history = store.memory_bytes() + state.sessions().memory_bytes();
  return is_memory_scarce(with_history, limit) ? 0 : cap_history_bytes(limit, wanted);
}

std::uint64_t sessions_memory_limit(std::uint64_t limit) noexcept {
  constexpr std::uint64_t sessions_memory_divisor = 8;
  if (limit == 0)
    return limits::sessions_memory_bytes_max;
  return std::min(limit / 2,
                  std::clamp(limit / sessions_memory_divisor, limits::sessions_memory_bytes_min,
                             limits::sessions_memory_bytes_max));
}

std::uint64_t internal_keys_reserve_bytes(std::uint64_t limit) noexcept {
  return std::max(limit / limits::internal_keys_memory_divisor,
                  limits::internal_keys_memory_bytes_min);
}

std::uint64_t default_memory_limit(std::optional<std::uint64_t> process_memory) noexcept {
  if (!process_memory)
    return 0;
  const auto all = *process_memory;
  return std::min(std::max(all / 4, (all - std::min(all, process_overhead_bytes)) / 4 * 3),
                  limits::memory_limit_bytes_max);
}

} // namespace quorate::machine
