#include "runtime/durable/read_fence.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <utility>

namespace quorate::durable {

namespace {

error unconfirmed_read_error() {
  return make_error(errc::unreachable, "The entity's shard moved before the read was confirmed.");
}

} // namespace

void read_fence::hold(call_id call, const ownership& shard, shared_bytes reply) {
  held_bytes_ += sizeof(held_reply) + reply.size();
  waiting_.push_back({call, shard, std::move(reply)});
}

void read_fence::remove_shard(std::uint32_t shard) {
  for (auto* replies : {&in_flight_, &waiting_})
    for (auto& reply : std::exchange(*replies, {}))
      if (reply.shard.first == shard)
        finish(reply, unconfirmed_read_error());
      else
        replies->push_back(std::move(reply));
}

std::optional<sharding::request> read_fence::next_request() {
  if (waiting_.empty() || !steps_by_shard_.empty())
    return std::nullopt;
  kv::txn_block reads;
  for (; !waiting_.empty() && reads.then.size() < limits::txn_steps_max; waiting_.pop_front()) {
    const auto shard = waiting_.front().shard.first;
    if (steps_by_shard_.emplace(shard, reads.then.size()).second)
      reads.then.emplace_back(txns::keys_only_query(kv::single_key(keys_.ownership_key(shard))));
    in_flight_.push_back(std::move(waiting_.front()));
  }
  return sharding::request{
    kv::store_request{kv::txn_read_request{txns::single_block_txn(std::move(reads))}}};
}

void read_fence::on_reply(const store_response& response) {
  const auto* found = sharding::reply_in<kv::txn_read_reply>(response);
  for (auto& reply : in_flight_) {
    if (found == nullptr) {
      finish(reply, sharding::failure_of(response));
      continue;
    }
    const auto& [shard, token] = reply.shard;
    const auto* owner = sharding::first_record_of(
      found->results.blocks.at(0).steps.at(steps_by_shard_.at(shard)));
    finish(reply, owner != nullptr && owner->create_revision == token ? error{}
                                                                      : unconfirmed_read_error());
  }
  in_flight_.clear();
  steps_by_shard_.clear();
}

void read_fence::finish(held_reply& reply, const error& failure) {
  held_bytes_ -= sizeof(held_reply) + reply.content.size();
  if (failure.code == errc::none)
    output_.replies.emplace_back(reply.call, std::move(reply.content));
  else
    output_.replies.emplace_back(reply.call, failure);
}

} // namespace quorate::durable
