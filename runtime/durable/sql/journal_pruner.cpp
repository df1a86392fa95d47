#include "runtime/durable/sql/journal_pruner.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>
#include <ranges>

namespace quorate::durable::sql {

namespace {

constexpr std::uint64_t target_divisor = 16;
constexpr std::uint64_t refusal_divisor = 4;
/// A journal that grows by this part of the limit is checked early.
constexpr std::uint64_t growth_divisor = 64;
constexpr std::uint64_t urgent_check_interval_ms = 100;
/// A transaction deletes 5,000 keys at most, which is half of a step's work budget (ADR 41).
constexpr std::uint64_t pruned_bytes_max = 5'000 * part_overhead_bytes;
constexpr std::size_t pruned_shards_max = 64;

} // namespace

/// A failover may have replaced the records that the slots had received.
void journal_pruner::on_current(std::uint32_t shard) {
  auto& offsets = shards_[shard];
  const auto& status = *context_.find(shard);
  offsets.pruned = std::max(offsets.pruned, std::max<std::uint64_t>(status.first_offset, 1) - 1);
  offsets.prunable = offsets.replicated = offsets.checked = offsets.candidate = offsets.pruned;
}

std::uint64_t journal_pruner::limit_share_bytes() const {
  return memory_limit_bytes_ / context_.shard_count * shards_.size();
}

std::uint64_t journal_pruner::check_due_ms() const {
  std::uint64_t growth = 0;
  bool has_current_shard = false;
  for (const auto& [shard, offsets] : shards_)
    if (const auto& status = *context_.find(shard); status.is_current) {
      has_current_shard = true;
      growth += status.end.offset - std::min(status.end.offset, offsets.checked);
    }
  if (is_checking_ || !has_current_shard)
    return never;
  const bool is_early = is_urgent_ || is_store_full_
                        || growth > limit_share_bytes() / growth_divisor;
  return checked_ms_ + (is_early ? urgent_check_interval_ms : context_.options.check_interval_ms);
}

bool journal_pruner::has_prunable() const {
  return !is_pruning_ && std::ranges::any_of(shards_, [this](const auto& entry) {
    return entry.second.prunable > entry.second.pruned && context_.is_current(entry.first);
  });
}

std::uint64_t journal_pruner::due_ms() const {
  return std::min(check_due_ms(), has_prunable() ? backoff_.not_before_ms() : never);
}

void journal_pruner::advance() {
  if (check_due_ms() <= context_.now_ms())
    check();
  if (has_prunable() && backoff_.may_send(context_.now_ms()))
    prune();
}

// -- checking -------------------------------------------------------------------------------------

void journal_pruner::check() {
  is_checking_ = true;
  context_.send({kv::store_request{kv::store_status_request{}}}, [this](const auto& reply) {
    constexpr std::uint64_t bytes_per_key = 150;
    if (const auto* store = sharding::reply_in<kv::store_state>(reply))
      memory_limit_bytes_ = store->memory_percent == 0
                              ? default_memory_limit_bytes
                              : (store->key_value_bytes + store->key_count * bytes_per_key) * 100
                                  / store->memory_percent;
  });
  check_request request;
  for (const auto shard : shards_ | std::views::keys)
    if (context_.is_current(shard))
      request.shards.insert(shard);
  if (context_.now_ms() >= next_expiry_ms_) {
    request.expired_replies_max = context_.options.page_keys_max;
    next_expiry_ms_ = context_.now_ms() + context_.options.poll_interval_ms;
  }
  context_.send_verified(request, request.shards,
                         [this](const result<item_reply>& reply, const auto& verified) {
                           is_checking_ = false;
                           checked_ms_ = context_.now_ms();
                           if (reply)
                             on_checked(*reply, verified);
                           else
                             context_.report("The journal can't be pruned", reply.error());
                         });
}

void journal_pruner::on_checked(const item_reply& reply, const std::set<std::uint32_t>& verified) {
  for (const auto shard : verified) {
    auto& offsets = shards_.at(shard);
    if (const auto found = reply.positions.find(shard); found != reply.positions.end())
      offsets.checked = std::min(found->second.reached.offset, context_.find(shard)->end.offset);
    update_age(offsets);
  }
  follow_slots(reply.replication);
  choose_prunable(reply.replication);
  if (reply.has_expired_replies) {
    is_urgent_ = true;
    next_expiry_ms_ = 0;
  }
}

void journal_pruner::follow_slots(const replication_state& replication) {
  const auto has_received = [&replication](const replication_state& earlier) {
    return replication.has_replicated(earlier) || mutated(mutant::sql_pruned_early);
  };
  const bool has_passed = awaited_ && has_received(*awaited_);
  const bool is_waiting = awaited_ && !has_passed && awaited_->server == replication.server;
  if (is_waiting)
    return;
  awaited_ = replication;
  for (auto& [shard, offsets] : shards_) {
    if (!context_.is_current(shard))
      continue;
    if (has_passed)
      offsets.replicated = offsets.candidate;
    offsets.candidate = offsets.checked;
    if (has_received(replication))
      offsets.replicated = offsets.checked;
  }
}

void journal_pruner::update_age(progress& offsets) const {
  constexpr std::uint64_t samples_max = 20;
  const auto retention_ms = context_.options.journal_retention_ms;
  auto& ages = offsets.ages;
  const auto now_ms = context_.now_ms();
  if (ages.empty() ? offsets.checked > offsets.aged
                   : offsets.checked > ages.back().second
                       && now_ms >= ages.back().first + retention_ms / samples_max)
    ages.emplace_back(now_ms, offsets.checked);
  for (; !ages.empty() && now_ms >= ages.front().first + retention_ms; ages.pop_front())
    offsets.aged = ages.front().second;
}

/// All shards keep the same fraction of their records, so they cover about the same time.
void journal_pruner::choose_prunable(const replication_state& replication) {
  std::uint64_t retained = 0;
  std::uint64_t unreplicated = 0;
  for (const auto& offsets : shards_ | std::views::values) {
    retained += offsets.checked - std::min(offsets.checked, offsets.prunable);
    unreplicated += offsets.checked - std::min(offsets.checked, offsets.replicated);
  }
  const auto target = std::exchange(is_store_full_, false) ? 0
                                                           : limit_share_bytes() / target_divisor;
  const auto kept_fraction = retained <= target
                               ? 1.0
                               : static_cast<double>(target) / static_cast<double>(retained);
  for (auto& offsets : shards_ | std::views::values) {
    const auto size = offsets.checked - std::min(offsets.checked, offsets.prunable);
    const auto kept = static_cast<std::uint64_t>(kept_fraction * static_cast<double>(size));
    offsets.prunable = std::max(
      offsets.prunable,
      std::min(offsets.replicated, std::max(offsets.aged, offsets.checked - kept)));
  }
  is_urgent_ = unreplicated > limit_share_bytes() / target_divisor;
  if (!replication.slot || unreplicated <= limit_share_bytes() / refusal_divisor)
    return writer_.set_refusal({});
  const auto reason = make_error(
    errc::database_unavailable,
    "The replication slot '" + replication.slot->name
      + "' lags so far that the journal uses a quarter of the store's memory. Let its standby catch up, or drop the slot.");
  writer_.set_refusal(reason);
  context_.report("Entities can't be changed", reason);
}

// -- pruning --------------------------------------------------------------------------------------

/// A journal keeps its last key, but not that key's value, which may hold erased data.
void journal_pruner::prune() {
  const sharding::shard_keys ownership{context_.set};
  kv::txn_block block;
  std::map<std::uint32_t, std::uint64_t> targets;
  auto budget = pruned_bytes_max;
  for (const auto& [shard, offsets] : shards_) {
    const auto& status = *context_.find(shard);
    if (!status.is_current || offsets.prunable <= offsets.pruned || budget == 0
        || targets.size() == pruned_shards_max)
      continue;
    const auto target = targets[shard] = std::min(offsets.prunable, offsets.pruned + budget);
    budget -= target - offsets.pruned;
    block.conditions.push_back(
      txns::create_revision_equals(ownership.ownership_key(shard), status.token));
    block.then.emplace_back(
      kv::erase_step{context_.journal.before(shard, std::min(target + 1, status.end.offset))});
    if (target == status.end.offset)
      block.then.push_back(txns::put(context_.journal.key(shard, status.end), {}));
  }
  is_pruning_ = true;
  context_.send({kv::change{txns::single_block_txn(std::move(block))}},
                [this, targets](const store_response& reply) {
                  is_pruning_ = false;
                  const auto pruned = sharding::has_succeeded(reply);
                  if (!pruned && !sharding::is_transient(pruned.error().code))
                    context_.report("The journal can't be pruned", pruned.error());
                  if (!pruned || !*pruned)
                    return backoff_.record_failure(context_.now_ms());
                  backoff_.record_success();
                  for (const auto& [shard, target] : targets)
                    if (const auto found = shards_.find(shard); found != shards_.end())
                      found->second.pruned = std::max(found->second.pruned, target);
                });
}

} // namespace quorate::durable::sql
