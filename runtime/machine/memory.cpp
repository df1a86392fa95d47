#include "runtime/machine/memory.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_rules.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::machine {

namespace {

/// Converts a put into an equivalent transaction.
kv::txn as_transaction(kv::put request) {
  kv::txn_block block;
  if (request.pre.kind != kv::condition::none) {
    const auto expected = request.pre.kind == kv::condition::matches ? request.pre.expected
                                                                     : revision{};
    block.conditions.push_back({kv::single_key(request.key),
                                kv::compare_target::modified,
                                kv::relation::equal,
                                expected.value,
                                {}});
  }
  kv::put_step step;
  step.key = std::move(request.key);
  step.value = std::move(request.value);
  block.then.emplace_back(std::move(step));
  return {{std::move(block)}};
}

/// Returns the command's writes as a transaction, or nullopt if its kind can't put keys.
std::optional<kv::txn> writes_as_transaction(kv::command&& command) {
  if (auto* write = std::get_if<kv::session_write>(&command.content)) {
    auto* put = std::get_if<kv::put>(&write->content);
    return put != nullptr ? std::optional{as_transaction(std::move(*put))} : std::nullopt;
  }
  if (auto* call = std::get_if<kv::session_procedure>(&command.content))
    return std::move(call->writes);
  auto* change = std::get_if<kv::session_change>(&command.content);
  auto* txn = change != nullptr ? std::get_if<kv::txn>(&change->content) : nullptr;
  return txn != nullptr ? std::optional{std::move(*txn)} : std::nullopt;
}

/// Estimates the memory for `keys` keys whose keys and values total `content` bytes. The bytes
/// count twice, because a snapshot copies them.
constexpr std::uint64_t estimate_memory(std::uint64_t keys, std::uint64_t content) noexcept {
  return 2 * content + keys * kv::store::key_overhead_bytes;
}

/// Returns the change in memory use that a put causes; negative if it frees memory.
std::int64_t memory_delta_of_put(const kv::store& store, const kv::put_step& step) {
  if (step.keep_value) // The key exists with the same size, or the put fails.
    return 0;
  const auto found = store.get(step.key);
  const auto before = found.value ? estimate_memory(1, step.key.size() + found.value->size()) : 0;
  const auto after = estimate_memory(1, step.key.size() + step.value.size());
  return static_cast<std::int64_t>(after) - static_cast<std::int64_t>(before);
}

/// Returns true if deleting the ranges frees at least `enough` bytes. Counts each key once, even if
/// ranges overlap. O(ranges * log keys + enough).
bool deletions_free_enough(const kv::store& store, std::vector<const kv::key_range*> ranges,
                           std::uint64_t enough) {
  std::sort(ranges.begin(), ranges.end(),
            [](const auto* a, const auto* b) { return a->from < b->from; });
  std::uint64_t freed = 0;
  std::string next; // Lower keys are already counted.
  for (const auto* range : ranges) {
    for (auto [key, end] = store.live_entries_in({std::max(range->from, next), range->to});
         key != end; ++key) {
      freed += estimate_memory(1, key->first.size() + key->second.current.value.size());
      if (freed >= enough)
        return true;
    }
    if (range->to.empty())
      return false; // An unbounded range covers all remaining ranges.
    next = std::max(next, range->to);
  }
  return false;
}

/// Returns true if the transaction would increase the memory use, or if its comparisons are too
/// expensive to find out.
bool increases_memory(const kv::store& store, const kv::txn& transaction,
                      std::size_t compared_keys_max) {
  base::work_budget budget{compared_keys_max};
  const auto steps = kv::txn_executor{store, transaction}.plan(store, transaction, budget);
  if (!steps)
    return true;
  std::vector<const kv::key_range*> erased;
  for (const auto* step : *steps)
    if (const auto* erasure = std::get_if<kv::erase_step>(step))
      erased.push_back(&erasure->keys);
  std::int64_t added = 0;
  for (const auto* step : *steps) {
    const auto* put = std::get_if<kv::put_step>(step);
    const auto delta = put != nullptr ? memory_delta_of_put(store, *put) : 0;
    // A key that is also deleted gets its credit only once, for the deletion.
    const auto deletes_key = [put](const auto* keys) { return kv::in_range(*keys, put->key); };
    if (delta >= 0 || std::none_of(erased.begin(), erased.end(), deletes_key))
      added += delta;
  }
  return added > 0
         && !deletions_free_enough(store, std::move(erased), static_cast<std::uint64_t>(added));
}

template <class Predicate>
bool any_put_matches(const kv::txn& transaction, Predicate is) {
  return kv::any_step_matches(transaction, [&is](const kv::txn_step& x) {
    const auto* put = std::get_if<kv::put_step>(&x);
    return put != nullptr && is(*put);
  });
}

/// Returns true if the transaction may be proposed while the data is `excess` bytes above `limit`.
bool is_allowed_over_memory_limit(std::uint64_t limit, std::uint64_t excess, const kv::store& store,
                                  const kv::txn& transaction, std::size_t compared_keys_max) {
  if (!any_put_matches(transaction,
                       [&](const kv::put_step& x) { return memory_delta_of_put(store, x) > 0; }))
    return true;
  const bool is_internal = !any_put_matches(
    transaction, [](const kv::put_step& x) { return !kv::may_use_memory_reserve(x.key); });
  if (is_internal && excess < internal_keys_reserve_bytes(limit))
    return true;
  return excess < limits::memory_overshoot_bytes_max
         && !increases_memory(store, transaction, compared_keys_max);
}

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
  const bool scarce = with_history >= limit / 4 * 3;
  return scarce ? 0 : cap_history_bytes(limit, wanted);
}

error check_memory_limit(const machine& state, const shared_bytes& command, std::uint64_t limit,
                         std::size_t compared_keys_max) {
  const auto used_bytes = memory_bytes(state);
  if (limit == 0 || used_bytes < limit)
    return {};
  auto content = kv::read_command(command);
  const auto puts = content ? writes_as_transaction(std::move(*content)) : std::nullopt;
  if (!puts
      || is_allowed_over_memory_limit(limit, used_bytes - limit, state.store(), *puts,
                                      compared_keys_max))
    return {};
  return make_error(errc::memory_full, "the data uses " + std::to_string(used_bytes)
                                         + " bytes of memory, and the limit is "
                                         + std::to_string(limit) + '.');
}

std::uint64_t memory_growth_max(const shared_bytes& command) {
  // A small command isn't worth decoding.
  constexpr std::size_t small_command_bytes = 256;
  constexpr std::size_t encoded_put_bytes_min = 8;
  if (command.size() <= small_command_bytes)
    return estimate_memory(command.size() / encoded_put_bytes_min, command.size());
  auto decoded = kv::read_command(command);
  std::uint64_t put_count = 0;
  if (const auto writes = decoded ? writes_as_transaction(std::move(*decoded)) : std::nullopt)
    any_put_matches(*writes, [&put_count](const kv::put_step&) {
      ++put_count;
      return false;
    });
  return put_count == 0 ? 0 : estimate_memory(put_count, command.size());
}

std::uint64_t sessions_memory_limit(std::uint64_t limit) noexcept {
  constexpr std::uint64_t sessions_memory_divisor = 8;
  if (limit == 0)
    return limits::sessions_memory_bytes_max;
  return std::min(limit / 2,
                  std::clamp(limit / sessions_memory_divisor, limits::sessions_memory_bytes_min,
                             limits::sessions_memory_bytes_max));
}

bool only_removes_data(const shared_bytes& command) {
  const auto decoded = kv::read_command(command);
  if (!decoded)
    return false;
  if (const auto* write = std::get_if<kv::session_write>(&decoded->content))
    return std::holds_alternative<kv::erase>(write->content);
  const auto* change = std::get_if<kv::session_change>(&decoded->content);
  if (change == nullptr)
    return std::holds_alternative<kv::open_session>(decoded->content);
  if (const auto* transaction = std::get_if<kv::txn>(&change->content))
    return !any_put_matches(*transaction, [](const kv::put_step&) { return true; });
  return !std::holds_alternative<kv::lease_grant>(change->content);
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
