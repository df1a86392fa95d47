#include "runtime/machine/memory.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/own_keys.hpp"
#include "runtime/kv/txn_rules.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::machine {

namespace {

/// A single put as the transaction that does the same.
kv::txn as_transaction(kv::put x) {
  kv::txn_block all;
  if (x.pre.kind != kv::condition::none) {
    const auto expected = x.pre.kind == kv::condition::matches ? x.pre.expected : revision{};
    all.when.push_back(
      {kv::single_key(x.key), kv::compared::modified, kv::relation::equal, expected.value, {}});
  }
  kv::put_step step;
  step.key = std::move(x.key);
  step.value = std::move(x.value);
  all.then.emplace_back(std::move(step));
  return {{std::move(all)}};
}

/// What the command does to keys, if it may put some.
std::optional<kv::txn> puts_in(kv::command&& x) {
  if (auto* write = std::get_if<kv::session_write>(&x.content)) {
    auto* put = std::get_if<kv::put>(&write->content);
    return put != nullptr ? std::optional{as_transaction(std::move(*put))} : std::nullopt;
  }
  if (auto* call = std::get_if<kv::session_procedure>(&x.content))
    return std::move(call->writes);
  auto* change = std::get_if<kv::session_change>(&x.content);
  auto* txn = change != nullptr ? std::get_if<kv::txn>(&change->content) : nullptr;
  return txn != nullptr ? std::optional{std::move(*txn)} : std::nullopt;
}

/// What so many keys take, with so many bytes of keys and values: those are there twice at times.
constexpr std::uint64_t bytes_taken(std::uint64_t keys, std::uint64_t content) noexcept {
  return 2 * content + keys * kv::store::key_overhead_bytes;
}

/// What a put adds to what its key has; negative: it frees that much.
std::int64_t added_by(const kv::store& present, const kv::put_step& x) {
  if (x.keep_value) // So the key is there, or nothing is done.
    return 0;
  const auto found = present.get(x.key);
  const auto before = found.value ? bytes_taken(1, x.key.size() + found.value->size()) : 0;
  const auto after = bytes_taken(1, x.key.size() + x.value.size());
  return static_cast<std::int64_t>(after) - static_cast<std::int64_t>(before);
}

/// Whether erasing all that lies in the ranges frees so much. Each key counts once, though ranges
/// may overlap. O(ranges * log keys + enough).
bool erasures_free(const kv::store& present, std::vector<const kv::key_range*> ranges,
                   std::uint64_t enough) {
  std::sort(ranges.begin(), ranges.end(),
            [](const auto* a, const auto* b) { return a->from < b->from; });
  std::uint64_t freed = 0;
  std::string next; // Lower keys are counted.
  for (const auto* range : ranges) {
    kv::range_query rest;
    rest.keys = {std::max(range->from, next), range->to};
    if (kv::is_empty(rest.keys))
      continue;
    // A key frees more than its record counts there, so what is left out isn't needed.
    const auto found = present.range(rest, enough - freed);
    if (!found)
      return false;
    for (const auto& each : found->records)
      freed += bytes_taken(1, each.key.size() + each.value.size());
    if (freed >= enough)
      return true;
    if (range->to.empty())
      return false; // There is no key behind it.
    next = range->to;
  }
  return false;
}

/// Whether the data would be larger after the transaction than it is now.
bool adds_to(const kv::store& present, const kv::txn& what) {
  std::int64_t added = 0;
  std::vector<const kv::key_range*> erased;
  for (const auto* step : present.planned_steps(what))
    if (const auto* put = std::get_if<kv::put_step>(step))
      added += added_by(present, *put);
    else if (const auto* erasure = std::get_if<kv::erase_step>(step))
      erased.push_back(&erasure->keys);
  return added > 0 && !erasures_free(present, std::move(erased), static_cast<std::uint64_t>(added));
}

template <class Predicate>
bool has_put(const kv::txn& what, Predicate is) {
  return kv::has_step(what, [&is](const kv::txn_step& x) {
    const auto* put = std::get_if<kv::put_step>(&x);
    return put != nullptr && is(*put);
  });
}

/// Whether the transaction may be proposed where the data is `excess` bytes above its limit.
bool is_taken_above(std::uint64_t limit, std::uint64_t excess, const kv::store& present,
                    const kv::txn& what) {
  if (!has_put(what, [&](const kv::put_step& x) { return added_by(present, x) > 0; }))
    return true;
  const bool is_own = !has_put(
    what, [](const kv::put_step& x) { return !kv::may_use_memory_reserve(x.key); });
  if (is_own && excess < own_keys_reserve(limit))
    return true;
  return excess < limits::memory_excess_bytes_max && !adds_to(present, what);
}

/// A node without data takes a third of it, and keeps 32 MiB of log and more for late followers.
constexpr std::uint64_t program_bytes = std::uint64_t{96} << 20;

/// What a limit gives to history, at most: a quarter, with the snapshot that has it, too.
constexpr std::uint64_t history_share = 8;

} // namespace

std::uint64_t memory_bytes(const kv::store& of) noexcept {
  return bytes_taken(of.size(), of.bytes());
}

std::uint64_t memory_bytes(const machine& of) noexcept {
  return memory_bytes(of.store()) + of.sessions().memory_bytes();
}

std::uint64_t history_bytes_within(std::uint64_t limit, std::uint64_t wanted) noexcept {
  return limit == 0 ? wanted : std::min(wanted, limit / history_share);
}

std::uint64_t history_bytes_kept(const machine& of, std::uint64_t limit, bool watched) noexcept {
  const auto& store = of.store();
  auto wanted = store.history_limit_bytes();
  if (!watched && !store.has_history_limit())
    wanted = std::min(wanted, std::max(store.bytes() / limits::unwatched_history_divisor,
                                       limits::history_bytes_unwatched_min));
  if (limit == 0)
    return wanted;
  const auto with_history = store.memory_bytes() + of.sessions().memory_bytes();
  const bool scarce = with_history >= limit / 4 * 3;
  return scarce ? 0 : history_bytes_within(limit, wanted);
}

error lack_of_memory(const machine& of, const shared_bytes& command, std::uint64_t limit) {
  const auto taken = memory_bytes(of);
  if (limit == 0 || taken < limit)
    return {};
  auto content = kv::read_command(command);
  const auto puts = content ? puts_in(std::move(*content)) : std::nullopt;
  if (!puts || is_taken_above(limit, taken - limit, of.store(), *puts))
    return {};
  return make_error(errc::memory_full, "the data uses " + std::to_string(taken)
                                         + " bytes of memory, and the limit is "
                                         + std::to_string(limit) + '.');
}

std::uint64_t own_keys_reserve(std::uint64_t limit) noexcept {
  return std::max(limit / limits::internal_keys_memory_divisor,
                  limits::internal_keys_memory_bytes_min);
}

std::uint64_t default_memory_limit(std::optional<std::uint64_t> process_memory) noexcept {
  if (!process_memory)
    return 0;
  const auto all = *process_memory;
  return std::min(std::max(all / 4, (all - std::min(all, program_bytes)) / 4 * 3),
                  limits::memory_limit_bytes_max);
}

} // namespace quorate::machine
