#include "tests/sim/clients/random_requests.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_rules.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace quorate::sim {

std::string random_key(base::random& rng, const workload& in) {
  return "k" + std::to_string(std::min(rng.below(in.keys), rng.below(in.keys)));
}

namespace {

constexpr std::uint64_t bulk_key_count = 500;

std::string bulk_key(std::uint64_t number) {
  return bulk_key_prefix + std::to_string(1'000 + number);
}

} // namespace

kv::key_range random_key_range(base::random& rng, const workload& load) {
  if (load.bulk_keys && rng.chance(40)) {
    const auto first = rng.below(bulk_key_count);
    return {bulk_key(first), bulk_key(first + rng.below(bulk_key_count / 2))};
  }
  switch (rng.below(4)) {
  case 0:
    return kv::single_key(random_key(rng, load));
  case 1:
    return {"", ""}; // All keys.
  case 2:
    return kv::prefix_range("k" + std::to_string(rng.below(3)));
  default:
    return {random_key(rng, load), random_key(rng, load)};
  }
}

namespace {

/// Returns a random revision, preferably near either end of the readable history.
revision random_revision(base::random& rng, const store_model& store) {
  const auto near = rng.below(6);
  if (rng.chance(40))
    return revision{store.oldest_retained_revision().value + near};
  const auto newest = store.current_revision().value + 2;
  return revision{newest - std::min(newest, rng.chance(50) ? near : rng.below(200))};
}

} // namespace

kv::range_query random_range_query(base::random& rng, const workload& load,
                                   const store_model& store) {
  kv::range_query out;
  out.keys = random_key_range(rng, load);
  if (rng.chance(50))
    out.at_revision = random_revision(rng, store);
  out.limit = rng.chance(60) ? 0 : rng.between(1, 4);
  out.sort_by = static_cast<kv::sort_target>(rng.chance(80) ? 1 : rng.between(1, 5));
  out.descending = rng.chance(20);
  out.keys_only = load.large_values || rng.chance(10); // Avoids pagination by size.
  out.count_only = rng.chance(10);
  out.with_count = rng.chance(20);
  if (rng.chance(10))
    out.min_mod_revision = random_revision(rng, store);
  if (rng.chance(10))
    out.max_create_revision = random_revision(rng, store);
  return out;
}

kv::watch_begin random_watch(base::random& rng, const workload& load) {
  kv::watch_begin out;
  do
    out.keys = random_key_range(rng, load);
  while (kv::is_empty(out.keys));
  out.include_previous = rng.chance(40);
  out.include_puts = rng.chance(90);
  out.include_deletions = !out.include_puts || rng.chance(90);
  if (rng.chance(30))
    out.start_revision = revision{std::max<std::uint64_t>(load.newest_acknowledged.value, 1)};
  return out;
}

kv::comparison random_comparison(base::random& rng, const workload& in, const store_model& store) {
  kv::comparison out;
  const auto key = random_key(rng, in);
  out.keys = rng.chance(80) ? kv::single_key(key) : random_key_range(rng, in);
  out.target = static_cast<kv::compare_target>(rng.between(1, 5));
  out.op = static_cast<kv::relation>(rng.between(1, 4));
  // Take the operand from the key's current state, which is often unchanged when the transaction
  // runs.
  const auto known = store.current_records().find(key);
  if (known == store.current_records().end())
    return out;
  const auto& has = known->second;
  out.value = has.value;
  out.numeric_operand = out.target == kv::compare_target::version    ? has.version
                        : out.target == kv::compare_target::created  ? has.create_revision.value
                        : out.target == kv::compare_target::modified ? has.mod_revision.value
                                                                     : has.lease.value;
  return out;
}

namespace {

kv::put_step random_put(base::random& rng, workload& load) {
  kv::put_step out;
  out.key = random_key(rng, load);
  out.return_previous = !load.large_values && rng.chance(50);
  out.keep_lease = rng.chance(10);
  if (!load.leases.empty() && !out.keep_lease && rng.chance(40))
    out.lease = load.leases[rng.below(load.leases.size())];
  out.keep_value = rng.chance(10);
  if (!out.keep_value)
    out.value = "t" + std::to_string(load.next_value++);
  return out;
}

kv::txn_step random_txn_step(base::random& rng, workload& load, const store_model& store) {
  if (rng.chance(60))
    return random_put(rng, load);
  if (rng.chance(50))
    return kv::erase_step{random_key_range(rng, load), !load.large_values && rng.chance(50)};
  auto query = random_range_query(rng, load, store);
  if (rng.chance(80))
    query.at_revision = {}; // Past revisions would make most transactions fail.
  return query;
}

kv::txn random_unvalidated_txn(base::random& rng, workload& load, const store_model& store) {
  kv::txn out;
  out.blocks.resize(rng.chance(70) ? 1 : rng.between(2, 3));
  for (std::size_t i = 0; i < out.blocks.size(); ++i) {
    auto& block = out.blocks[i];
    for (auto left = rng.below(3); left > 0; --left)
      block.conditions.push_back(random_comparison(rng, load, store));
    for (auto* branch : {&block.then, &block.otherwise})
      for (auto left = rng.below(4); left > 0; --left)
        branch->push_back(random_txn_step(rng, load, store));
    if (i + 1 == out.blocks.size())
      continue;
    auto& around = rng.chance(60) ? block.then : block.otherwise;
    around.insert(around.begin() + static_cast<std::ptrdiff_t>(rng.below(around.size() + 1)),
                  kv::block_step{static_cast<std::uint32_t>(i + 1)});
  }
  return out;
}

kv::txn make_large_txn(workload& load) {
  constexpr std::size_t value_bytes = std::size_t{400} << 10;
  constexpr std::uint64_t puts = 4;
  kv::txn out;
  auto& steps = out.blocks.emplace_back().then;
  for (std::uint64_t i = 0; i < puts; ++i) {
    kv::put_step put;
    put.key = "k" + std::to_string(i);
    put.value = std::string(value_bytes, 'b') + std::to_string(load.next_value++);
    steps.emplace_back(std::move(put));
  }
  return out;
}

kv::txn make_bulk_txn(base::random& rng, workload& load) {
  kv::txn out;
  auto& steps = out.blocks.emplace_back().then;
  const auto first = rng.below(bulk_key_count);
  for (auto left = rng.between(bulk_puts_max / 2, bulk_puts_max); left > 0; --left) {
    kv::put_step put;
    put.key = bulk_key(first + left);
    put.value = std::string(rng.below(60), 'b') + std::to_string(load.next_value++);
    steps.emplace_back(std::move(put));
  }
  return out;
}

} // namespace

kv::txn random_txn(base::random& rng, workload& load, const store_model& store) {
  if (load.bulk_keys && rng.chance(60))
    return make_bulk_txn(rng, load);
  if (load.large_values && rng.chance(20))
    return make_large_txn(load);
  for (int attempt = 0; attempt < 5; ++attempt)
    if (auto out = random_unvalidated_txn(rng, load, store); kv::check_txn(out))
      return out;
  kv::txn out;
  out.blocks.push_back({{}, {random_put(rng, load)}, {}});
  return out;
}

} // namespace quorate::sim
