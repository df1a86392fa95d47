// The part of `engine` that follows operators' actions, and the `crash_guard`.
#include "runtime/durable/engine.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <ranges>

namespace quorate::durable {

/// The control record is read again only after its watch has failed, which may hide a removal.
void engine::on_scanned(const shard_scanner::found_records& found) {
  if (!found.control.empty() && control_.modified && found.control.front().version != 0)
    history_.clear(now().wall_ms);
  on_records(found);
}

void engine::on_records(const shard_scanner::found_records& found) {
  for (const auto& record : found.control)
    on_control(record);
  if (found.owner)
    on_owner_record(found.owner->first, found.owner->second.view());
}

// -- operators ------------------------------------------------------------------------------------

void engine::on_control(const kv::record& stored) {
  const auto record = read_record<control_record>(stored.value.view()).value_or(control_record{});
  // A failed commit may have shown a later record before the watch shows this removal.
  if (const auto* key = record.removed_entity()) {
    control_.removals[*key] = std::max(control_.removals[*key], stored.mod_revision);
    control_.is_pending = true;
  }
  if (stored.mod_revision <= control_.modified)
    return;
  const bool is_next = stored.version == control_.version + 1
                       && (control_.version == 0 || stored.create_revision == control_.created);
  const bool is_still_absent = stored.version == 0 && control_.version == 0;
  if (is_next && !record.has_edited_all) {
    control_.edited.insert(record.edited.begin(), record.edited.end());
  } else if (!is_still_absent) {
    control_.has_edited_all = true;
    if (control_.modified) // No scan starts before the record is known.
      scanner_.rescan(true);
  }
  control_.is_paused = record.is_paused && !options_.ignores_pause;
  control_.is_pending = true;
  control_.created = stored.create_revision;
  control_.modified = stored.mod_revision;
  control_.version = stored.version;
  control_.announces_edit = record.announces_edit;
}

/// Loads the edited entities again. No change set is in flight, so none of their staged changes has
/// been committed.
void engine::apply_control() {
  auto affected = control_.is_paused ? wakeups_.active() : std::set<activation_id>{};
  auto edited = control_.has_edited_all ? waiters_.sleeping().entities() : std::vector<address>{};
  if (control_.has_edited_all)
    for (const auto& [id, entity] : activations_)
      affected.insert(id);
  for (const auto& key : control_.edited) {
    const auto& location = edited.emplace_back(shard_of(key), key);
    if (const auto* active = find(location))
      affected.insert(active->id);
    if (shards_.count(location.first) != 0)
      agenda_.hint_deliveries(location, now().steady_ms, now().steady_ms);
  }
  if (sql_) // An operator may have appended to the journals.
    for (const auto& [shard, owned] : shards_)
      if (control_.has_edited_all || std::ranges::contains(edited | std::views::keys, shard))
        sql_->shared.on_edited(shard, control_.announces_edit);
  control_.edited.clear();
  control_.has_edited_all = control_.is_pending = false;
  writer_.accept_control(control_.modified, affected);
  for (const auto id : affected) {
    auto& entity = activations_.at(id);
    if (entity.idle_position) {
      passivate(entity);
      continue;
    }
    roll_back(entity, false);
    if (entity.wakeup)
      wakeups_.abort(entity, now().steady_ms);
  }
  for (const auto& location : edited)
    waiters_.on_edited(location);
  for (const auto& [key, removal] : std::exchange(control_.removals, {})) {
    history_.remove(key, now().wall_ms);
    waiters_.on_removed({shard_of(key), key}, removal);
  }
  // A short pause may have stopped these wake-ups.
  for (const auto id : std::set<activation_id>{wakeups_.active()})
    advance(activations_.at(id));
}

// -- crashes --------------------------------------------------------------------------------------

void engine::on_owner_record(std::uint32_t shard, std::string_view stored) {
  auto suspects = guard_.on_record(shard, stored);
  if (!suspects.empty())
    report(
      suspects.front(), errc::precondition_failed,
      "The last owners of shard " + std::to_string(shard)
        + " crashed during deliveries, which now run in isolation, and more slowly. Suspected entities: "
        + std::to_string(suspects.size()) + '.');
  for (auto& key : suspects)
    // The record may come from a time with another shard count.
    if (shard_of(key) == shard)
      agenda_.hint_deliveries({shard, std::move(key)}, now().steady_ms, now().steady_ms);
    else
      guard_.end_wakeup({shard, std::move(key)}, true);
}

/// Asks again for the deliveries that wait. Returns false if nothing has changed for them.
bool engine::readmit() {
  if (!guard_.take_progress())
    return false;
  for (const auto id : wakeups_.take_awaiting_guard())
    if (auto* entity = find(id))
      advance(*entity);
  return true;
}

void engine::take_guard_effects() {
  effects_.ends_turn = guard_.take_ended_turn();
  effects_.requests_turn = guard_.take_turn_request();
  for (auto& changes : guard_.take_writes(now().steady_ms))
    writer_.stage(std::move(changes));
}

/// Tells the shard's next owner that this process hasn't crashed. If the request fails, that owner
/// only takes unneeded precautions.
void engine::release_guard(const ownership& shard) {
  auto block = guard_.remove_shard(shard.first);
  if (block.then.empty())
    return;
  block.conditions.push_back(txns::create_revision_equals(
    sharding::shard_keys{options_.set}.ownership_key(shard.first), shard.second));
  effects_.requests.emplace_back(
    request_id{++last_request_},
    sharding::request{kv::change{txns::single_block_txn(std::move(block))}});
}

} // namespace quorate::durable
