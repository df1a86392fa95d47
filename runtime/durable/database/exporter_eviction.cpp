// The part of `exporter` that deletes idle states from the store.
#include "runtime/base/mutants.hpp"
#include "runtime/durable/database/exporter.hpp"
#include "runtime/durable/database/marks.hpp"
#include "runtime/durable/database/memory_pressure.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

/// Bounds the keys and states whose checksums the database computes in one round.
constexpr std::size_t verified_bytes_target = std::size_t{16} << 20;
/// An eviction has a condition for each state, shard and mark, and two steps for each state. The
/// store allows 128.
constexpr std::size_t evicted_states_max = 60;
constexpr std::size_t replaced_marks_max = 4;
/// For this time after an early eviction, the host reports the smaller failover margin.
constexpr std::uint64_t early_report_ms = 60'000;
constexpr std::uint64_t reported_clock_lag_ms = 60'000;

} // namespace

// -- memory pressure ------------------------------------------------------------------------------

void exporter::on_memory_full() noexcept {
  full_until_ms_ = context_.now_ms() + 3 * context_.options.export_delay_ms;
}

std::uint64_t exporter::memory_check_due_ms() const {
  return residents_[resident_stage::exported].empty() && refused_rows_.empty()
           ? never
           : next_memory_check_ms_;
}

void exporter::check_memory() {
  next_memory_check_ms_ = never;
  context_.send(sharding::request{kv::store_request{kv::store_status_request{}}},
                [this](const store_response& reply) {
                  next_memory_check_ms_ = context_.now_ms() + context_.options.export_delay_ms;
                  const auto* status = sharding::reply_in<kv::store_state>(reply);
                  on_memory_status(status != nullptr ? *status : kv::store_state{});
                });
}

/// The host's shards stand for the whole set.
void exporter::on_memory_status(kv::store_state store) {
  // The disk may be full, or the leader may have a lower limit than this replica.
  if (context_.now_ms() < full_until_ms_ && store.memory_percent <= relaxed_percent_max) {
    store.memory_percent = 100;
    store.key_value_bytes = std::max(store.key_value_bytes, residents_.bytes());
  }
  const auto shards = context_.layout.count;
  const auto set_bytes = has_shards() ? residents_.bytes() * shards / tokens_.size() : 0;
  early_bytes_ = bytes_to_evict_early(store, set_bytes) * tokens_.size() / shards;
  if (early_bytes_ != 0)
    give_up_refused_json();
}

/// A state whose row lacks only its JSON must not fill the store.
void exporter::give_up_refused_json() {
  auto& waiting = residents_[resident_stage::set_aside];
  for (auto next = waiting.begin(); next != waiting.end();)
    if (auto& entity = *next++; entity.exported.modified) {
      entity.since_ms = context_.now_ms();
      residents_.move_to_back(entity, resident_stage::exported);
    }
}

// -- choosing states ------------------------------------------------------------------------------

std::uint64_t exporter::evict_after_ms() const noexcept {
  const auto& options = context_.options;
  return early_bytes_ != 0 ? std::min(options.evict_after_ms, options.export_delay_ms)
                           : options.evict_after_ms;
}

/// The oldest state waits a little longer than it must, so that others join its batch.
std::uint64_t exporter::eviction_due_ms() const {
  const auto& exported = residents_[resident_stage::exported];
  if (exported.empty() || context_.attached.phase != attachment_phase::attached)
    return never;
  const auto& oldest = exported.front();
  return std::max(next_eviction_ms_,
                  oldest.since_ms + evict_after_ms() + context_.options.export_delay_ms / 4);
}

/// A tombstone waits like a state, so that asynchronous replicas have its row by then.
void exporter::take_idle_states() {
  const auto now_ms = context_.now_ms();
  if (context_.attached.phase != attachment_phase::attached || now_ms < next_eviction_ms_)
    return;
  const auto is_idle = [&](std::uint64_t since_ms) {
    return since_ms + evict_after_ms() <= now_ms;
  };
  auto& exported = residents_[resident_stage::exported];
  std::size_t bytes = 0;
  for (auto left = std::min(exported.size(), 2 * batch_limit_.keys());
       left > 0 && bytes < verified_bytes_target && is_idle(exported.front().since_ms); --left) {
    auto& entity = exported.front();
    const bool is_early = entity.since_ms + context_.options.evict_after_ms > now_ms;
    if (const auto used_ms = host_.last_use_ms(*entity.location);
        !entity.is_tombstone && used_ms
        && (!is_idle(*used_ms) || (is_early && *used_ms > entity.since_ms))) {
      entity.since_ms = now_ms;
      residents_.move_to_back(entity, resident_stage::exported);
      continue;
    }
    bytes += entity.bytes;
    early_bytes_ -= std::min<std::uint64_t>(early_bytes_, entity.bytes);
    if (is_early) {
      early_idle_ms_ = now_ms - entity.since_ms;
      early_until_ms_ = now_ms + early_report_ms;
    }
    round_->partitions.insert(partition_of(entity.location->second));
    residents_.move_to_back(entity, resident_stage::evicting);
  }
}

// -- deleting states ------------------------------------------------------------------------------

bool exporter::needs_mark_upgrade(std::uint32_t partition) const {
  const auto marks = marks_in(round_->marks, partition);
  return mark_upgrades_.count(partition) == 0
         && std::any_of(marks.begin(), marks.end(),
                        [](const auto& x) { return !x.second.has_witness; });
}

/// Keeps only the states whose rows are still as they were exported.
void exporter::verify_rows(const database_reply& reply) {
  auto& candidates = residents_[resident_stage::evicting];
  for (auto next = candidates.begin(); next != candidates.end();) {
    auto& entity = *next++;
    const auto found = reply.versions.find(entity.location->second);
    const auto row = found != reply.versions.end() ? found->second : row_version{};
    const auto expected = entity.exported;
    const bool is_purged = entity.is_tombstone && !row.modified;
    if (is_purged || (row.modified == expected.modified && row.checksum == expected.checksum)
        || mutated(mutant::database_row_unverified))
      continue;
    entity.exported = {};
    if (row.modified > expected.modified) {
      set_aside(
        entity,
        "is newer than its state in the store, which therefore isn't evicted. Unless its shard has just moved, run 'quorate entity reconcile'.");
      continue;
    }
    context_.report("A state is exported again",
                    make_error(errc::database_unavailable, "Its row has been changed or deleted."),
                    entity.location->second);
    entity.since_ms = context_.now_ms();
    residents_.move_to_back(entity, resident_stage::changed);
  }
}

/// Only the `delivery_clock` corrects a due time from a clock that ran ahead, and it sees only the
/// store. The database's clock is a second opinion, because the wrong clock may be this host's.
void exporter::keep_future_reminders(std::uint64_t database_ms) {
  const auto latest_ms = std::min(database_ms, context_.now().wall_ms)
                         + delivery_clock::step_ms_min;
  if (round_->reads_reminders && database_ms > context_.now().wall_ms + reported_clock_lag_ms)
    context_.report("Evicted reminders may fire late",
                    make_error(errc::precondition_failed,
                               "This host's clock is over a minute behind the database's clock."));
  auto& candidates = residents_[resident_stage::evicting];
  for (auto next = candidates.begin(); next != candidates.end();) {
    auto& entity = *next++;
    if (entity.reminder_set_ms <= latest_ms || entity.has_changed_again)
      continue;
    context_.report("An entity isn't evicted yet",
                    make_error(errc::precondition_failed,
                               "Its reminder was set at a time that is in the future. Check the "
                               "clocks of the hosts and of the database."),
                    entity.location->second);
    entity.since_ms = context_.now_ms();
    residents_.move_to_back(entity, resident_stage::exported);
  }
}

/// Sends one transaction per partition. Runs again when all of them have ended.
void exporter::evict() {
  const auto now_ms = context_.now_ms();
  if (round_->session != session_ || now_ms < next_eviction_ms_
      || context_.attached.phase != attachment_phase::attached)
    return end_round();
  std::map<std::uint32_t, std::vector<const resident*>> batches;
  for (const auto& entity : residents_[resident_stage::evicting])
    if (auto& batch = batches[partition_of(entity.location->second)];
        batch.size() < evicted_states_max && !entity.has_changed_again)
      batch.push_back(&entity);
  for (const auto partition : round_->partitions) {
    export_stamp newest;
    if (const auto upgrade = mark_upgrades_.find(partition);
        upgrade != mark_upgrades_.end() && upgrade->second.due_ms <= now_ms)
      newest = mark_upgrades_.extract(upgrade).mapped().stamp;
    for (const auto* entity : batches[partition])
      if (entity->saved_by.sequence > newest.sequence)
        newest = entity->saved_by;
    if (newest.sequence != 0)
      send_eviction(partition, batches[partition],
                    mutated(mutant::database_mark_too_new) ? round_->stamp : newest);
  }
  if (round_->evictions_in_flight == 0)
    end_round();
}

/// The transaction deletes all of the states or none, so the digest in the mark is exact.
void exporter::send_eviction(std::uint32_t partition, const std::vector<const resident*>& entities,
                             export_stamp stamp) {
  const auto& keys = context_.keys;
  const mark_id own_id{partition, session_};
  auto mark = round_->marks[own_id];
  mark.sequence = std::max(mark.sequence, stamp.sequence);
  kv::txn_block block{{txns::mod_revision_equals(keys.control(), control_revision_),
                       txns::mod_revision_equals(mark_key(keys, own_id), mark.modified)},
                      {},
                      {}};
  for (const auto& [id, other] : marks_in(round_->marks, partition))
    if (id != own_id && other.modified <= stamp.read_at && block.then.size() < replaced_marks_max) {
      block.conditions.push_back(txns::mod_revision_equals(mark_key(keys, id), other.modified));
      block.then.push_back(txns::erase(mark_key(keys, id)));
      mark.evicted = mark.evicted + other.evicted;
      round_->marks.erase(id);
    }
  std::vector<address> locations;
  std::set<std::uint32_t> shards;
  for (const auto* entity : entities) {
    const auto& [shard, name] = locations.emplace_back(*entity->location);
    if (shards.insert(shard).second)
      block.conditions.push_back(txns::create_revision_equals(
        sharding::shard_keys{context_.set}.ownership_key(shard), tokens_.at(shard)));
    const auto key = keys.key(folder::state, name);
    if (!mutated(mutant::database_changed_state_evicted))
      block.conditions.push_back(txns::mod_revision_equals(key, entity->exported.modified));
    block.then.push_back(txns::erase(key));
    if (entity->reminder_ms != never) // A change of the reminders would have written the state.
      block.then.push_back(txns::erase(keys.key(folder::reminders, name)));
    if (!entity->is_tombstone)
      mark.evicted = mark.evicted + row_digest{1, entity->exported.checksum};
  }
  block.then.push_back(txns::put(mark_key(keys, own_id), mark_value(mark)));
  round_->marks[own_id] = mark;
  ++round_->evictions_in_flight;
  context_.send(sharding::request{kv::change{txns::single_block_txn(std::move(block))}},
                [this, own_id, sent = std::move(locations), control = control_revision_](
                  const store_response& reply) { on_evicted(own_id, sent, control, reply); });
}

/// After a failure, any of the states may have changed or have been evicted, so all are read again.
void exporter::on_evicted(const mark_id& id, const std::vector<address>& locations,
                          revision control, const store_response& reply) {
  const auto changed = sharding::to_change_result(store_response{reply});
  const bool is_evicted = changed && changed->results.blocks.at(0).succeeded;
  if (!changed && !sharding::is_transient(changed.error().code))
    context_.report("States can't be evicted", changed.error());
  if (is_evicted)
    round_->marks[id].modified = changed->at_revision;
  else
    round_->partitions.erase(id.first);
  if (!changed)
    next_eviction_ms_ = context_.now_ms() + context_.options.export_delay_ms;
  for (const auto& location : locations) {
    auto* entity = residents_.find(location);
    if (entity == nullptr || entity->stage != resident_stage::evicting || entity->has_changed_again)
      continue;
    if (!is_evicted) {
      entity->has_changed_again = true;
      continue;
    }
    ++context_.counts.evicted_total;
    refused_rows_.erase(location);
    if (entity->reminder_ms != never && control == control_revision_) // No operator has added any.
      host_.on_reminders_evicted(location, entity->reminder_ms);
    residents_.remove(*entity);
  }
  if (--round_->evictions_in_flight == 0)
    evict();
}

} // namespace quorate::durable
