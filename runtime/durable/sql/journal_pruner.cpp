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
constexpr std::size_t pruned_shards_max = 63;
constexpr std::uint64_t use_interval_ms = 4'000;

} // namespace

/// A failover may have replaced the records that the slots had received.
void journal_pruner::on_current(std::uint32_t shard) {
  auto& offsets = shards_[shard];
  const auto& status = *context_.find(shard);
  offsets.pruned = std::max(offsets.pruned, std::max<std::uint64_t>(status.first_offset, 1) - 1);
  offsets.prunable = offsets.replicated = offsets.checked = offsets.candidate = offsets.pruned;
  offsets.awaited.reset();
}

std::uint64_t journal_pruner::journal_bytes() const {
  std::uint64_t out = 0;
  for (const auto& [shard, offsets] : shards_)
    out += context_.find(shard)->end.offset
           - std::min(context_.find(shard)->end.offset, offsets.pruned);
  return out;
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
    if (const auto* store = sharding::reply_in<kv::store_state>(reply))
      memory_limit_bytes_ = store->memory_percent == 0
                              ? default_memory_limit_bytes
                              : stored_memory(store->key_count, store->key_value_bytes) * 100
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
  request.records_use = context_.now_ms() >= next_use_ms_;
  if (request.records_use)
    next_use_ms_ = context_.now_ms() + use_interval_ms;
  context_.send_verified(std::move(request),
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
    if (const auto server = reply.replication.find(shard); server != reply.replication.end())
      follow_slots(offsets, server->second);
  }
  choose_prunable();
  if (reply.has_expired_replies) {
    is_urgent_ = true;
    next_expiry_ms_ = 0;
  }
}

void journal_pruner::follow_slots(progress& offsets, const replication_state& replication) {
  const auto has_received = [&replication](const replication_state& earlier) {
    return replication.has_replicated(earlier) || mutated(mutant::sql_pruned_early);
  };
  offsets.slot = replication.slot;
  if (offsets.awaited && has_received(*offsets.awaited))
    offsets.replicated = offsets.candidate;
  else if (offsets.awaited && offsets.awaited->server == replication.server)
    return;
  offsets.awaited = replication;
  offsets.candidate = offsets.checked;
  if (has_received(replication))
    offsets.replicated = offsets.checked;
}

void journal_pruner::update_age(progress& offsets) const {
  constexpr std::uint64_t samples_max = 300;
  const auto retention_ms = context_.options.journal_retention_ms;
  auto& ages = offsets.ages;
  const auto now_ms = context_.now_ms();
  if (ages.empty() ? offsets.checked > offsets.aged
                   : offsets.checked > ages.back().offset
                       && now_ms >= ages.back().time_ms + retention_ms / samples_max)
    ages.push_back({now_ms, offsets.checked});
  for (; !ages.empty() && now_ms >= ages.front().time_ms + retention_ms; ages.pop_front()) {
    offsets.aged = ages.front().offset;
    offsets.aged_ms = ages.front().time_ms;
  }
}

/// Returns the first known end of a record at or after a checked offset. Pruning up to an offset
/// within a record would keep that whole record, which may be large.
journal_pruner::sample journal_pruner::record_end_from(const progress& offsets,
                                                       std::uint64_t offset) const {
  if (offset <= offsets.aged)
    return {offsets.aged_ms, offsets.aged};
  const auto found = std::ranges::lower_bound(offsets.ages, offset, {}, &sample::offset);
  return found != offsets.ages.end() ? *found : sample{checked_ms_, offsets.checked};
}

/// All shards keep the same fraction of their records, so they cover about the same time.
void journal_pruner::choose_prunable() {
  std::uint64_t retained = 0;
  std::uint64_t unreplicated = 0;
  const progress* furthest = nullptr; // The shard of which a slot lacks the most.
  const auto lag_of = [](const progress& x) {
    return x.checked - std::min(x.checked, x.replicated);
  };
  for (const auto& offsets : shards_ | std::views::values) {
    retained += offsets.checked - std::min(offsets.checked, offsets.prunable);
    unreplicated += lag_of(offsets);
    if (offsets.slot && (furthest == nullptr || lag_of(offsets) > lag_of(*furthest)))
      furthest = &offsets;
  }
  const auto target = std::exchange(is_store_full_, false) ? 0
                                                           : limit_share_bytes() / target_divisor;
  const auto kept_fraction = retained <= target
                               ? 1.0
                               : static_cast<double>(target) / static_cast<double>(retained);
  for (auto& offsets : shards_ | std::views::values) {
    const auto size = offsets.checked - std::min(offsets.checked, offsets.prunable);
    const auto kept = static_cast<std::uint64_t>(kept_fraction * static_cast<double>(size));
    const auto wanted = kept < size ? record_end_from(offsets, offsets.checked - kept).offset : 0;
    offsets.prunable = std::max(offsets.prunable,
                                std::min(offsets.replicated, std::max(offsets.aged, wanted)));
  }
  is_urgent_ = unreplicated > limit_share_bytes() / target_divisor;
  const bool is_blocked = furthest != nullptr
                          && unreplicated > limit_share_bytes() / refusal_divisor;
  writer_.set_blocked(is_blocked);
  if (is_blocked)
    context_.report(
      "Entities can't be changed",
      make_error(
        errc::database_unavailable,
        "The replication slot '" + furthest->slot->name
          + "' lags so far that the journal uses a quarter of the store's memory. Let its standby catch up, or drop the slot."));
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
    pruned_ms_ = std::max(pruned_ms_, record_end_from(offsets, target).time_ms);
    block.conditions.push_back(
      txns::create_revision_equals(ownership.ownership_key(shard), status.token));
    block.then.emplace_back(
      kv::erase_step{context_.journal.before(shard, std::min(target + 1, status.end.offset))});
    if (target == status.end.offset)
      block.then.push_back(txns::put(context_.journal.key(shard, status.end), {}));
  }
  // Any owned shard names the key, because a backup takes the latest time of all hosts.
  block.then.push_back(context_.journal.record_pruning(
    targets.begin()->first, context_.now().wall_ms - (context_.now_ms() - pruned_ms_)));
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
