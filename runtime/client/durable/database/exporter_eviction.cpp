// The part of `exporter` that deletes idle states from the store.
#include "runtime/base/mutants.hpp"
#include "runtime/client/durable/database/exporter.hpp"
#include "runtime/client/durable/database/marks.hpp"
#include "runtime/client/durable/database/transactions.hpp"
#include "runtime/client/sharding/keys.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

/// From this share of the store's memory limit on, states are evicted early.
constexpr std::uint32_t pressure_percent = 60;
constexpr std::size_t eviction_key_bytes_target = std::size_t{256} << 10;
/// A partition's mark, and the marks of other sessions that one transaction deletes.
constexpr std::size_t mark_blocks_max = 5;

} // namespace

// -- memory pressure ------------------------------------------------------------------------------

void exporter::on_memory_pressure() noexcept {
  pressure_ends_ms_ = context_.now_ms() + 3 * context_.options.export_delay_ms;
}

std::uint64_t exporter::memory_check_due_ms() const {
  return residents_[resident_stage::exported].empty() ? never : next_memory_check_ms_;
}

void exporter::check_memory() {
  next_memory_check_ms_ = never;
  context_.send(sharding::request{kv::store_request{kv::store_status_request{}}},
                [this](const store_response& reply) {
                  next_memory_check_ms_ = context_.now_ms() + context_.options.export_delay_ms;
                  const auto* status = reply ? std::get_if<kv::store_state>(&*reply) : nullptr;
                  if (status != nullptr && status->memory_percent >= pressure_percent)
                    on_memory_pressure();
                });
}

// -- choosing states ------------------------------------------------------------------------------

std::uint64_t exporter::evict_after_ms() const noexcept {
  const auto& options = context_.options;
  return context_.now_ms() < pressure_ends_ms_
           ? std::min(options.evict_after_ms, options.export_delay_ms)
           : options.evict_after_ms;
}

/// The oldest state waits a little longer than it must, so that others join its batch.
std::uint64_t exporter::eviction_due_ms() const {
  const auto& exported = residents_[resident_stage::exported];
  if (exported.empty() || attachment_.phase != attachment_phase::attached)
    return never;
  const auto& oldest = exported.front();
  return std::max(next_eviction_ms_, oldest.since_ms + (oldest.is_tombstone ? 0 : evict_after_ms())
                                       + context_.options.export_delay_ms / 4);
}

/// Takes more states than a round exports, so that the eviction catches up.
void exporter::take_idle_states() {
  const auto now_ms = context_.now_ms();
  if (attachment_.phase != attachment_phase::attached || now_ms < next_eviction_ms_)
    return;
  const auto is_idle = [&](std::uint64_t since_ms) {
    return since_ms + evict_after_ms() <= now_ms;
  };
  auto& exported = residents_[resident_stage::exported];
  for (auto left = std::min(exported.size(), 2 * context_.options.batch_keys_max);
       left > 0 && (exported.front().is_tombstone || is_idle(exported.front().since_ms)); --left) {
    auto& entity = exported.front();
    if (const auto used_ms = last_use_ms_(*entity.location);
        !entity.is_tombstone && used_ms && !is_idle(*used_ms)) {
      entity.since_ms = now_ms;
      residents_.move_to_back(entity, resident_stage::exported);
      continue;
    }
    round_->partitions.insert(partition_of(entity.location->second));
    residents_.move_to_back(entity, resident_stage::evicting);
  }
}

// -- deleting states ------------------------------------------------------------------------------

/// The round's export has just shown that the database has the rows of these states.
void exporter::evict() {
  std::multimap<std::uint32_t, const resident*> by_position;
  for (const auto& entity : residents_[resident_stage::evicting])
    by_position.emplace(sharding::hash_position_of(entity.location->second), &entity);
  for (auto next = by_position.begin(); next != by_position.end();) {
    std::vector<address> locations;
    std::vector<kv::txn_block> blocks;
    std::set<std::uint32_t> shards;
    std::set<std::uint32_t> partitions;
    for (std::size_t bytes = 0;
         next != by_position.end() && blocks.size() + mark_blocks_max < grouped_blocks_max
         && shards.size() + 1 < root_conditions_max && bytes < eviction_key_bytes_target;
         ++next) {
      const auto& location = locations.emplace_back(*next->second->location);
      const auto key = context_.keys.key(folder::state, location.second);
      bytes += key.size();
      shards.insert(location.first);
      if (const auto partition = partition_of(location.second); partitions.insert(partition).second)
        add_mark_blocks(partition, blocks);
      auto& block = blocks.emplace_back(kv::txn_block{{}, {txns::erase(key)}, {}});
      if (!mutated(mutant::database_changed_state_evicted))
        block.conditions.push_back(txns::mod_revision_equals(key, next->second->exported));
    }
    send_eviction(std::move(locations), std::move(blocks));
  }
  if (round_->evictions_in_flight == 0)
    end_round();
}

/// A transaction may arrive late, so it neither lowers a mark nor deletes a mark that has risen.
void exporter::add_mark_blocks(std::uint32_t partition, std::vector<kv::txn_block>& blocks) const {
  const auto own_key = mark_key(context_.keys, {partition, session_});
  const auto value = mark_value(acknowledged_.at(partition));
  blocks.push_back(
    {{{kv::single_key(own_key), kv::compare_target::value, kv::relation::greater, 0, value}},
     {},
     {txns::put(own_key, value)}});
  const auto range = mark_range(context_.keys, partition);
  std::size_t added = 1;
  for (const auto& mark : round_->marks)
    if (kv::in_range(range, mark.key) && mark.key != own_key && added++ < mark_blocks_max)
      blocks.push_back(
        {{txns::mod_revision_equals(mark.key, mark.mod_revision)}, {txns::erase(mark.key)}, {}});
}

void exporter::send_eviction(std::vector<address> locations, std::vector<kv::txn_block> blocks) {
  kv::txn_block root{
    {txns::mod_revision_equals(context_.keys.control(), control_revision_)}, {}, {}};
  const sharding::shard_keys shard_keys{context_.set};
  for (std::size_t index = 0; index < locations.size(); ++index)
    if (const auto shard = locations[index].first;
        index == 0 || shard != locations[index - 1].first)
      root.conditions.push_back(
        txns::create_revision_equals(shard_keys.ownership_key(shard), tokens_.at(shard)));
  ++round_->evictions_in_flight;
  context_.send(grouped_txn(std::move(root), std::move(blocks)),
                [this, sent = std::move(locations)](const store_response& reply) {
                  on_evicted(sent, has_succeeded(reply));
                });
}

void exporter::on_evicted(const std::vector<address>& locations, const result<bool>& succeeded) {
  if (!succeeded && !sharding::is_transient(succeeded.error().code))
    context_.report("States can't be evicted", succeeded.error());
  if (!succeeded.value_or(false))
    next_eviction_ms_ = context_.now_ms() + context_.options.export_delay_ms;
  for (const auto& location : locations)
    if (const auto* entity = succeeded.value_or(false) ? residents_.find(location) : nullptr;
        entity != nullptr && entity->stage == resident_stage::evicting
        && !entity->has_changed_again) {
      ++context_.counts.evicted_total;
      residents_.remove(*entity);
    }
  if (--round_->evictions_in_flight == 0)
    end_round();
}

} // namespace quorate::durable
