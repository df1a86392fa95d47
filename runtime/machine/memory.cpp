#include "runtime/machine/memory.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/membership/memory_capacity.hpp"

#include <algorithm>

namespace quorate::machine {

namespace {

/// Memory set aside for the program and its log. An empty node needs a third of this amount, and a
/// node retains 32 MiB or more of log for lagging followers.
constexpr std::uint64_t process_overhead_bytes = std::uint64_t{96} << 20;

/// History gets at most 1/8 of the memory limit, or 1/4 including its copy in a snapshot.
constexpr std::uint64_t history_memory_divisor = 8;
constexpr std::uint64_t scarce_history_memory_divisor = 16;
constexpr std::uint64_t scarce_history_bytes_max = std::uint64_t{16} << 20;

} // namespace

const node_record* find_doubling_replica(const membership::nodes_config& nodes) {
  for (const auto* ids : {&nodes.members(), &nodes.learners()})
    for (const auto id : *ids)
      if (const auto* row = nodes.find(id); membership::holds_whole_snapshots(row->versions))
        return row;
  return nullptr;
}

memory_model memory_model_of(const membership::nodes_config& nodes) {
  return find_doubling_replica(nodes) == nullptr ? memory_model::allocated : memory_model::doubled;
}

std::uint64_t effective_memory_limit(const machine& state, std::uint64_t configured) noexcept {
  return state.counted_memory() == memory_model::allocated
           ? configured
           : std::min(configured, limits::doubled_memory_limit_bytes_max);
}

std::uint64_t store_memory_bytes(const machine& state) noexcept {
  const auto& store = state.store();
  return state.counted_memory() == memory_model::allocated
           ? store.allocated_bytes()
           : estimate_memory(store.size(), store.key_value_bytes());
}

std::uint64_t leases_memory_bytes(const machine& state) noexcept {
  constexpr std::uint64_t lease_bytes = 256;
  return state.store().leases().size() * lease_bytes;
}

std::uint64_t memory_bytes(const machine& state) noexcept {
  return store_memory_bytes(state) + state.sessions().memory_bytes() + leases_memory_bytes(state);
}

std::uint64_t doubled_memory_percent(const machine& state, std::uint64_t configured,
                                     std::uint64_t growth_bytes) noexcept {
  if (configured == 0)
    return 0;
  const auto bytes = estimate_memory(state.store().size(), state.store().key_value_bytes())
                     + state.sessions().memory_bytes() + leases_memory_bytes(state) + growth_bytes;
  return bytes * 100 / std::min(configured, limits::doubled_memory_limit_bytes_max);
}

std::uint64_t cap_history_bytes(std::uint64_t limit, std::uint64_t wanted) noexcept {
  return limit == 0 ? wanted : std::min(wanted, limit / history_memory_divisor);
}

bool is_history_memory_scarce(const machine& state, std::uint64_t limit) noexcept {
  const auto& store = state.store();
  const auto with_history = state.sessions().memory_bytes() + leases_memory_bytes(state)
                            + (state.counted_memory() == memory_model::allocated
                                 ? store.allocated_bytes() + store.allocated_history_bytes()
                                 : store.memory_bytes());
  return limit != 0 && is_memory_scarce(with_history, limit);
}

std::uint64_t history_bytes_to_retain(const machine& state, std::uint64_t limit,
                                      bool watched) noexcept {
  const auto& store = state.store();
  auto wanted = store.history_limit_bytes();
  if (!watched && !store.has_explicit_history_limit())
    wanted = std::min(wanted, std::max(store.key_value_bytes() / limits::unwatched_history_divisor,
                                       limits::unwatched_history_bytes_min));
  if (is_history_memory_scarce(state, limit))
    return std::min({wanted, limit / scarce_history_memory_divisor, scarce_history_bytes_max});
  return cap_history_bytes(limit, wanted);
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

std::uint64_t snapshot_growth_bytes_max(std::uint64_t limit) noexcept {
  constexpr std::uint64_t bytes_max = std::uint64_t{96} << 20;
  constexpr std::uint64_t limit_divisor = 8;
  return limit == 0 ? bytes_max : std::clamp<std::uint64_t>(limit / limit_divisor, 4, bytes_max);
}

std::uint64_t default_memory_limit(std::optional<std::uint64_t> process_memory) noexcept {
  if (!process_memory)
    return 0;
  const auto all = *process_memory;
  const auto share = std::min((all - std::min(all, process_overhead_bytes)) / 4 * 3,
                              all - std::min(all, process_allowance_bytes));
  return std::min(std::max(all / 4, share), limits::memory_limit_bytes_max);
}

} // namespace quorate::machine
