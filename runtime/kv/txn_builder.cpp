#include "runtime/kv/txn_builder.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <cstdint>
#include <variant>

namespace quorate::txns {

namespace {

/// The encoded size of a block, condition or step without its keys and values.
constexpr std::size_t element_overhead_bytes = 24;

std::size_t encoded_bytes_of(const kv::txn_step& step) {
  if (const auto* written = std::get_if<kv::put_step>(&step))
    return element_overhead_bytes + written->key.size() + written->value.size();
  const auto* erased = std::get_if<kv::erase_step>(&step);
  return erased != nullptr ? element_overhead_bytes + 2 * erased->keys.from.size() : 0;
}

std::size_t encoded_bytes_of(const kv::txn_block& block) {
  std::size_t out = element_overhead_bytes;
  for (const auto& condition : block.conditions)
    out += element_overhead_bytes + 2 * condition.keys.from.size();
  for (const auto& step : block.then)
    out += encoded_bytes_of(step);
  return out;
}

} // namespace

kv::comparison key_exists(std::string_view key) {
  return {kv::single_key(key), kv::compare_target::created, kv::relation::unequal, 0, {}};
}

kv::comparison key_absent(std::string_view key) {
  return create_revision_equals(key, {});
}

kv::comparison create_revision_equals(std::string_view key, revision created) {
  return {kv::single_key(key), kv::compare_target::created, kv::relation::equal, created.value, {}};
}

kv::comparison mod_revision_equals(std::string_view key, revision modified) {
  return {
    kv::single_key(key), kv::compare_target::modified, kv::relation::equal, modified.value, {}};
}

kv::comparison lease_equals(std::string_view key, lease_id lease) {
  return {kv::single_key(key), kv::compare_target::lease, kv::relation::equal, lease.value, {}};
}

kv::comparison value_equals(std::string_view key, shared_bytes value) {
  return {kv::single_key(key), kv::compare_target::value, kv::relation::equal, 0, std::move(value)};
}

kv::txn_step put(std::string key, shared_bytes value, lease_id lease) {
  return kv::put_step{std::move(key), std::move(value), lease};
}

kv::txn_step erase(std::string_view key) {
  return kv::erase_step{kv::single_key(key)};
}

kv::range_query key_value_query(kv::key_range keys) {
  return {std::move(keys)};
}

kv::range_query keys_only_query(kv::key_range keys) {
  auto out = key_value_query(std::move(keys));
  out.keys_only = true;
  return out;
}

kv::range_query first_key_query(kv::key_range keys) {
  auto out = keys_only_query(std::move(keys));
  out.limit = 1;
  return out;
}

kv::txn single_block_txn(kv::txn_block block) {
  kv::txn out;
  out.blocks.push_back(std::move(block));
  return out;
}

kv::txn first_match_txn(std::vector<kv::txn_block> cases) {
  for (std::uint32_t next = 1; next < cases.size(); ++next)
    cases[next - 1].otherwise = {kv::block_step{next}};
  return {std::move(cases)};
}

std::size_t nest_block(kv::txn& transaction, std::size_t parent, kv::txn_block block) {
  auto& blocks = transaction.blocks;
  blocks[parent].then.emplace_back(kv::block_step{static_cast<std::uint32_t>(blocks.size())});
  blocks.push_back(std::move(block));
  return blocks.size() - 1;
}

kv::txn grouped_txn(kv::txn_block root, std::vector<kv::txn_block> blocks) {
  constexpr std::size_t group_size = 60;
  auto out = single_block_txn(std::move(root));
  for (std::size_t index = 0, group = 0; index < blocks.size(); ++index) {
    if (index % group_size == 0)
      group = nest_block(out, 0, {});
    nest_block(out, group, std::move(blocks[index]));
  }
  return out;
}

kv::txn grouped_steps(const std::vector<kv::txn_step>& steps) {
  constexpr std::size_t group_size = 101;
  auto out = single_block_txn({});
  for (std::size_t index = 0; index < steps.size(); ++index) {
    if (index % group_size == 0)
      nest_block(out, 0, {});
    out.blocks.back().then.push_back(steps[index]);
  }
  return out;
}

void txn_builder::add_condition(kv::comparison condition) {
  transaction_.blocks.front().conditions.push_back(std::move(condition));
}

void txn_builder::add(kv::txn_step step) {
  estimated_bytes_ += encoded_bytes_of(step);
  transaction_.blocks.front().then.push_back(std::move(step));
}

void txn_builder::add(kv::txn_block block) {
  append_nested_block(0, std::move(block));
}

void txn_builder::add(kv::txn_block outer, kv::txn_block inner) {
  append_nested_block(0, std::move(outer));
  append_nested_block(transaction_.blocks.size() - 1, std::move(inner));
}

bool txn_builder::has_room_for(std::size_t steps) const noexcept {
  const auto& root = transaction_.blocks.front();
  return std::max(root.conditions.size(), root.then.size()) + steps <= limits::txn_steps_max;
}

void txn_builder::append_nested_block(std::size_t parent, kv::txn_block block) {
  estimated_bytes_ += encoded_bytes_of(block);
  nest_block(transaction_, parent, std::move(block));
}

} // namespace quorate::txns
