#include "tests/sim/clients/store_draws.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_rules.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace quorate::sim {

std::string draw_key(base::random& from, const workload& in) {
  return "k" + std::to_string(std::min(from.below(in.keys), from.below(in.keys)));
}

kv::key_range draw_keys(base::random& from, const workload& in) {
  switch (from.below(4)) {
  case 0:
    return kv::single_key(draw_key(from, in));
  case 1:
    return {"", ""}; // All there is.
  case 2:
    return kv::prefix_range("k" + std::to_string(from.below(3)));
  default:
    return {draw_key(from, in), draw_key(from, in)};
  }
}

namespace {

/// Mostly at either end of what can be read.
revision draw_revision(base::random& from, const store_model& store) {
  const auto near = from.below(6);
  if (from.chance(40))
    return revision{store.kept_from().value + near};
  const auto newest = store.current().value + 2;
  return revision{newest - std::min(newest, from.chance(50) ? near : from.below(200))};
}

} // namespace

kv::range_query draw_query(base::random& from, const workload& in, const store_model& store) {
  kv::range_query out;
  out.keys = draw_keys(from, in);
  if (from.chance(50))
    out.at_revision = draw_revision(from, store);
  out.limit = from.chance(60) ? 0 : from.between(1, 4);
  out.sort_by = static_cast<kv::ordering>(from.chance(80) ? 1 : from.between(1, 5));
  out.descending = from.chance(20);
  out.keys_only = in.large_values || from.chance(10); // An answer isn't cut into pages by bytes.
  out.count_only = from.chance(10);
  out.with_count = from.chance(20);
  if (from.chance(10))
    out.modified_min = draw_revision(from, store);
  if (from.chance(10))
    out.created_max = draw_revision(from, store);
  return out;
}

kv::watch_begin draw_watch(base::random& from, const workload& in) {
  kv::watch_begin out;
  do
    out.keys = draw_keys(from, in);
  while (kv::is_empty(out.keys));
  out.previous = from.chance(40);
  out.puts = from.chance(90);
  out.erasures = !out.puts || from.chance(90);
  if (from.chance(30))
    out.from = revision{std::max<std::uint64_t>(in.newest_acknowledged.value, 1)};
  return out;
}

kv::comparison draw_comparison(base::random& from, const workload& in, const store_model& store) {
  kv::comparison out;
  const auto key = draw_key(from, in);
  out.keys = from.chance(80) ? kv::single_key(key) : draw_keys(from, in);
  out.target = static_cast<kv::compare_target>(from.between(1, 5));
  out.op = static_cast<kv::relation>(from.between(1, 4));
  // What is there now will often be there still.
  const auto known = store.now().find(key);
  if (known == store.now().end())
    return out;
  const auto& has = known->second;
  out.value = has.value;
  out.number = out.target == kv::compare_target::version    ? has.version
               : out.target == kv::compare_target::created  ? has.created.value
               : out.target == kv::compare_target::modified ? has.modified.value
                                                            : has.lease.value;
  return out;
}

namespace {

kv::put_step draw_put(base::random& from, workload& in) {
  kv::put_step out;
  out.key = draw_key(from, in);
  out.previous = !in.large_values && from.chance(50);
  out.keep_lease = from.chance(10);
  if (!in.leases.empty() && !out.keep_lease && from.chance(40))
    out.lease = in.leases[from.below(in.leases.size())];
  out.keep_value = from.chance(10);
  if (!out.keep_value)
    out.value = "t" + std::to_string(in.next_value++);
  return out;
}

kv::txn_step draw_step(base::random& from, workload& in, const store_model& store) {
  if (from.chance(60))
    return draw_put(from, in);
  if (from.chance(50))
    return kv::erase_step{draw_keys(from, in), !in.large_values && from.chance(50)};
  auto query = draw_query(from, in, store);
  if (from.chance(80))
    query.at_revision = {}; // Else most would fail.
  return query;
}

kv::txn draw_any_txn(base::random& from, workload& in, const store_model& store) {
  kv::txn out;
  out.blocks.resize(from.chance(70) ? 1 : from.between(2, 3));
  for (std::size_t i = 0; i < out.blocks.size(); ++i) {
    auto& x = out.blocks[i];
    for (auto left = from.below(3); left > 0; --left)
      x.conditions.push_back(draw_comparison(from, in, store));
    for (auto* branch : {&x.then, &x.otherwise})
      for (auto left = from.below(4); left > 0; --left)
        branch->push_back(draw_step(from, in, store));
    if (i + 1 == out.blocks.size())
      continue;
    auto& around = from.chance(60) ? x.then : x.otherwise;
    around.insert(around.begin() + static_cast<std::ptrdiff_t>(from.below(around.size() + 1)),
                  kv::block_step{static_cast<std::uint32_t>(i + 1)});
  }
  return out;
}

kv::txn draw_large_txn(workload& in) {
  constexpr std::size_t value_bytes = std::size_t{400} << 10;
  constexpr std::uint64_t puts = 4;
  kv::txn out;
  auto& steps = out.blocks.emplace_back().then;
  for (std::uint64_t i = 0; i < puts; ++i) {
    kv::put_step put;
    put.key = "k" + std::to_string(i);
    put.value = std::string(value_bytes, 'b') + std::to_string(in.next_value++);
    steps.emplace_back(std::move(put));
  }
  return out;
}

} // namespace

kv::txn draw_txn(base::random& from, workload& in, const store_model& store) {
  if (in.large_values && from.chance(20))
    return draw_large_txn(in);
  for (int attempt = 0; attempt < 5; ++attempt)
    if (auto out = draw_any_txn(from, in, store); kv::check_txn(out))
      return out;
  kv::txn out;
  out.blocks.push_back({{}, {draw_put(from, in)}, {}});
  return out;
}

} // namespace quorate::sim
