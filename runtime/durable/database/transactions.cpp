#include "runtime/durable/database/transactions.hpp"

#include "runtime/kv/txn_builder.hpp"

#include <utility>

namespace quorate::durable {

namespace {

/// Appends `block` as a step of the block `parent`, and returns its index.
std::size_t nest_block(kv::txn& transaction, std::size_t parent, kv::txn_block block) {
  auto& blocks = transaction.blocks;
  blocks[parent].then.emplace_back(kv::block_step{static_cast<std::uint32_t>(blocks.size())});
  blocks.push_back(std::move(block));
  return blocks.size() - 1;
}

} // namespace

sharding::request grouped_txn(kv::txn_block root, std::vector<kv::txn_block> blocks) {
  constexpr std::size_t group_size = 60;
  auto out = txns::single_block_txn(std::move(root));
  for (std::size_t index = 0, group = 0; index < blocks.size(); ++index) {
    if (index % group_size == 0)
      group = nest_block(out, 0, {});
    nest_block(out, group, std::move(blocks[index]));
  }
  return {kv::change{std::move(out)}};
}

sharding::request grouped_read(const std::vector<kv::txn_step>& queries) {
  constexpr std::size_t group_size = 101;
  auto out = txns::single_block_txn({});
  for (std::size_t index = 0; index < queries.size(); ++index) {
    if (index % group_size == 0)
      nest_block(out, 0, {});
    out.blocks.back().then.push_back(queries[index]);
  }
  return {kv::store_request{kv::txn_read_request{std::move(out)}}};
}

result<std::vector<kv::record>> records_in(const sharding::store_response& reply) {
  if (!reply)
    return reply.error();
  const auto* found = std::get_if<kv::txn_read_reply>(&*reply);
  if (found == nullptr)
    return make_error(errc::malformed);
  std::vector<kv::record> out;
  for (const auto& block : found->results.blocks)
    for (const auto& step : block.steps)
      if (const auto* range = std::get_if<kv::range_result>(&step))
        out.insert(out.end(), range->records.begin(), range->records.end());
  return out;
}

result<bool> has_succeeded(sharding::store_response reply) {
  const auto changed = sharding::to_change_result(std::move(reply));
  return changed ? result<bool>{changed->results.blocks.at(0).succeeded} : changed.error();
}

} // namespace quorate::durable
