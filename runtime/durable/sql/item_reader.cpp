#include "runtime/durable/sql/item_reader.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

namespace quorate::durable::sql {

namespace {

/// Each further attempt follows a recovery that has found the database in order.
constexpr std::uint32_t read_attempts_max = 3;

kv::range_result to_range(shared_bytes value) {
  kv::range_result out;
  if (!value.empty())
    out.records.push_back({{}, std::move(value)});
  return out;
}

kv::range_result to_range(const std::string& prefix, const row_page& page) {
  kv::range_result out{{}, page.has_more};
  for (const auto& [name, value] : page.rows)
    out.records.push_back({prefix + name, value});
  return out;
}

} // namespace

void item_reader::read(request_id id, std::uint32_t shard, kv::store_request request) {
  auto& added = reads_[id] = {shard};
  queued_[shard].push_back(id);
  if (const auto* range = std::get_if<kv::range_request>(&request)) {
    auto item = item_of(context_.keys, range->query.keys.from).value();
    added.from_store = step_results{};
    if (item.kind == item_kind::row)
      added.rows = {std::move(item.entity), std::move(item.name), range->query.limit};
    else
      added.keys.push_back(std::move(item));
    return;
  }
  added.is_transaction = true;
  ++context_.counts.loads_total;
  std::erase_if(std::get<kv::txn_read_request>(request).transaction.blocks.front().then,
                [&](const kv::txn_step& step) {
                  auto item = item_of(context_.keys, std::get<kv::range_query>(step).keys.from);
                  if (item)
                    added.keys.push_back(*item);
                  return item.has_value();
                });
  context_.send(sharding::request{std::move(request)},
                [this, id](const store_response& reply) { on_store_reply(id, reply); });
}

const error* item_reader::refusal_of(std::uint32_t shard) const {
  const auto* status = context_.find(shard);
  return status == nullptr ? &released_ : status->refusal() != nullptr ? &refused_ : nullptr;
}

std::uint64_t item_reader::due_ms() const {
  const auto is_refused = [this](std::uint32_t shard) { return refusal_of(shard) != nullptr; };
  return std::ranges::any_of(queued_ | std::views::keys, is_refused) ? 0 : send_ms();
}

std::uint64_t item_reader::send_ms() const {
  const auto is_current = [this](std::uint32_t shard) { return context_.is_current(shard); };
  if (is_in_flight_ || std::ranges::none_of(queued_ | std::views::keys, is_current))
    return never;
  return reads_.size() < batch_pacing::large_count ? next_request_ms_ : 0;
}

void item_reader::fail_refused() {
  for (auto next = queued_.begin(); next != queued_.end();)
    if (const auto current = next++; const auto* reason = refusal_of(current->first))
      for (const auto refused = queued_.extract(current); const auto id : refused.mapped())
        fail(id, *reason);
}

void item_reader::send() {
  if (send_ms() > context_.now_ms())
    return;
  read_request request;
  std::vector<request_id> sent;
  std::erase_if(queued_, [&](const auto& entry) {
    const auto& [shard, ids] = entry;
    if (!context_.is_current(shard))
      return false;
    request.shards.insert(shard);
    for (const auto id : ids) {
      const auto& read = reads_.at(id);
      sent.push_back(id);
      for (const auto& key : read.keys)
        request.keys.push_back({shard, key});
      if (read.rows)
        request.rows.push_back({shard, *read.rows});
    }
    return true;
  });
  is_in_flight_ = true;
  context_.send_verified(std::move(request), [this, ids = std::move(sent)](result<item_reply> reply,
                                                                           const auto& verified) {
    is_in_flight_ = false;
    next_request_ms_ = context_.pacing.next_start_ms(context_.now_ms());
    on_items(ids, std::move(reply), verified);
  });
}

// -- replies --------------------------------------------------------------------------------------

void item_reader::on_store_reply(request_id id, const store_response& reply) {
  const auto found = reads_.find(id);
  if (found == reads_.end())
    return;
  const auto* read = sharding::reply_in<kv::txn_read_reply>(reply);
  if (read != nullptr)
    found->second.from_store = read->results.blocks.at(0).steps;
  else
    found->second.from_store = sharding::failure_of(reply);
  finish(id);
}

void item_reader::on_items(const std::vector<request_id>& sent, result<item_reply> reply,
                           const std::set<std::uint32_t>& verified) {
  if (!reply)
    context_.report("Entities can't be loaded", reply.error());
  std::size_t next_value = 0;
  std::size_t next_page = 0;
  for (const auto id : sent) {
    auto& read = reads_.at(id);
    const auto first_value = std::exchange(next_value, next_value + read.keys.size());
    const auto page = std::exchange(next_page, next_page + (read.rows ? 1 : 0));
    if (!verified.contains(read.shard)) {
      if (++read.attempts < read_attempts_max)
        queued_[read.shard].push_back(id);
      else
        fail(id, refused_);
      continue;
    }
    auto& steps = read.from_database.emplace();
    for (auto index = first_value; index < next_value; ++index)
      steps.emplace_back(to_range(reply->values.at(index)));
    if (read.rows)
      steps.emplace_back(to_range(context_.keys.rows(read.rows->entity), reply->rows.at(page)));
    finish(id);
  }
}

/// Replies if both systems have answered.
void item_reader::finish(request_id id) {
  if (const auto& read = reads_.at(id); !read.from_database || !read.from_store)
    return;
  auto read = std::move(reads_.extract(id).mapped());
  auto& steps = *read.from_database;
  if (!*read.from_store)
    return on_reply_(id, read.from_store->error());
  if (!read.is_transaction)
    return on_reply_(
      id, kv::store_reply{kv::range_reply{std::get<kv::range_result>(std::move(steps.front()))}});
  std::ranges::move(**read.from_store, std::back_inserter(steps));
  kv::txn_read_reply reply;
  reply.results.blocks.push_back({true, std::move(steps)});
  on_reply_(id, kv::store_reply{std::move(reply)});
}

void item_reader::fail(request_id id, const error& reason) {
  reads_.erase(id);
  on_reply_(id, reason);
}

} // namespace quorate::durable::sql
