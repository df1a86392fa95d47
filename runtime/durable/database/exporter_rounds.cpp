// The part of `exporter` that exports a batch of states.
#include "runtime/base/mutants.hpp"
#include "runtime/durable/database/database_fit.hpp"
#include "runtime/durable/database/exporter.hpp"
#include "runtime/durable/database/marks.hpp"
#include "runtime/durable/database/memory_pressure.hpp"
#include "runtime/durable/database/row_value.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

constexpr std::size_t export_key_bytes_target = std::size_t{256} << 10;
constexpr std::size_t export_queries_target = 1'000; // See `txns::grouped_steps`.
constexpr const char* export_activity = "States can't be exported";

/// Returns the recorded layouts among `records`. A full layout replaces that of release 0.4.0.
std::map<std::string, std::string> layouts_in(const set_keys& keys,
                                              const std::vector<kv::record>& records) {
  std::map<std::string, std::string> out;
  for (const auto& prefix : {keys.prefix(folder::layout), keys.types_prefix()})
    for (const auto& record : records)
      if (record.key.compare(0, prefix.size(), prefix) == 0)
        out[record.key.substr(prefix.size())] = record.value.view();
  return out;
}

} // namespace

void exporter::start_round() {
  round_ = round{session_, context_.now_ms()};
  round_->reads_reminders = context_.attached.evicts_reminders();
  if (context_.now_ms() >= next_check_ms_)
    start_check();
  auto queries = take_changes();
  take_idle_states();
  if (round_->partitions.empty())
    return round_.reset();
  if (!queries.empty())
    for (const auto& prefix : {context_.keys.prefix(folder::layout), context_.keys.types_prefix()})
      queries.emplace_back(txns::key_value_query(kv::prefix_range(prefix)));
  queries.emplace_back(txns::key_value_query(mark_range(context_.keys)));
  for (const auto& key : {horizon_key(context_.keys), reminders_since_key(context_.keys)})
    queries.emplace_back(txns::keys_only_query(kv::single_key(key)));
  context_.send(sharding::grouped_read(queries),
                [this](const store_response& reply) { on_states(reply); });
}

/// A check covers all partitions, deletes expired rows, and retries some refused rows.
void exporter::start_check() {
  constexpr int retried_rows_max = 32; // A refused row costs the database several statements.
  next_check_ms_ = context_.now_ms() + context_.options.check_interval_ms;
  if (context_.attached.phase == attachment_phase::detaching)
    context_.report("No state is evicted",
                    make_error(errc::precondition_failed,
                               "The set is being detached. If 'quorate entity detach' has been "
                               "interrupted, repeat it."));
  round_->is_check = true;
  round_->partitions = owned_partitions();
  for (auto next = refused_partitions_.begin(); next != refused_partitions_.end();)
    next = round_->partitions.count(*next) != 0 ? std::next(next) : refused_partitions_.erase(next);
  auto& waiting = residents_[resident_stage::set_aside];
  for (int left = retried_rows_max; left > 0 && !waiting.empty(); --left) {
    waiting.front().since_ms = context_.now_ms();
    residents_.move_to_back(waiting.front(), resident_stage::inherited);
  }
}

/// Returns the queries for the next batch. Inherited states get at least half of a batch.
std::vector<kv::txn_step> exporter::take_changes() {
  std::vector<kv::txn_step> out;
  auto& changed = residents_[resident_stage::changed];
  auto& inherited = residents_[resident_stage::inherited];
  // A round that has another reason leaves recent changes alone, or busy entities would be exported
  // as often as rounds run.
  const bool takes_changed = !changed.empty() && changed.front().since_ms <= changes_due_since_ms();
  for (std::size_t bytes = 0, count = 0;
       count < batch_limit_.keys() && out.size() < export_queries_target
       && bytes < export_key_bytes_target;
       ++count) {
    const bool has_changed = takes_changed && !changed.empty();
    if (!has_changed && inherited.empty())
      break;
    auto& entity = has_changed && (inherited.empty() || count % 2 == 0) ? changed.front()
                                                                        : inherited.front();
    const auto& key = entity.location->second;
    bytes += key.size();
    entity.has_changed_again = false;
    residents_.move_to_back(entity, resident_stage::exporting);
    round_->partitions.insert(partition_of(key));
    out.emplace_back(txns::key_value_query(kv::single_key(context_.keys.key(folder::state, key))));
    if (round_->reads_reminders)
      out.emplace_back(
        txns::key_value_query(kv::single_key(context_.keys.key(folder::reminders, key))));
  }
  return out;
}

void exporter::on_states(const store_response& reply) {
  const auto records = sharding::records_in(reply);
  if (!records || round_->session != session_)
    return fail_round(records ? error{} : records.error());
  if (const auto horizon = read_horizon(context_.keys, *records);
      horizon < std::exchange(horizon_, horizon)) {
    context_.access = database_access::unchecked; // The store has gone back in time.
    start_session();
    return fail_round({});
  }
  const auto since = std::find_if(
    records->begin(), records->end(),
    [key = reminders_since_key(context_.keys)](const kv::record& x) { return x.key == key; });
  if (since != records->end() && !round_->reads_reminders) // The control record is on its way.
    return fail_round(make_error(errc::unreachable));
  round_->marks = read_marks(context_.keys, *records);
  round_->stamp = {++last_sequence_, std::get<kv::txn_read_reply>(*reply).store_revision};
  auto request = make_export(*records,
                             since != records->end() ? since->create_revision : revision{never});
  if (std::any_of(request.rows.begin(), request.rows.end(),
                  [this](const state_row& x) { return x.modified > horizon_; }))
    raise_horizon(std::move(request));
  else
    send_export(std::move(request));
}

/// Updates the entity from its keys in the store, and returns the bytes of its row. A held reminder
/// stays in the store, where an operator finds it.
shared_bytes exporter::read_resident(resident& entity, const kv::record& state,
                                     const kv::record* reminders, revision reminders_since) {
  entity.stored = state.mod_revision;
  entity.is_tombstone = is_tombstone(state.value);
  entity.reminder_ms = never;
  entity.reminder_set_ms = 0;
  auto bytes = stored_memory(1, state.key.size() + state.value.size());
  auto out = state_in(state.value);
  if (!entity.is_tombstone && state.mod_revision > reminders_since)
    if (const auto record = read_entity_record(reminders != nullptr ? reminders->value.view() : "");
        record && fits_into_row(record->reminders) && !has_held_reminder(record->reminders)) {
      out = write_row_value(out.view(), *record);
      if (reminders != nullptr && !record->rows.has_rows) {
        entity.reminder_ms = read_row_header(out.view())->due_ms;
        entity.reminder_set_ms = context_.clock().last_set_ms(record->reminders);
        bytes += stored_memory(1, reminders->key.size() + reminders->value.size());
      }
    }
  residents_.set_bytes(entity, bytes);
  return out;
}

/// In `records`, an entity's reminders follow its state.
export_request exporter::make_export(const std::vector<kv::record>& records,
                                     revision reminders_since) {
  export_request out{timeline_of(context_.attached), context_.attached.id,  session_,
                     round_->stamp.sequence,         round_->stamp.read_at, round_->partitions};
  if (round_->is_check)
    out.retention_ms = context_.options.retention_ms;
  out.layouts = layouts_in(context_.keys, records);
  for (auto& entity : residents_[resident_stage::exporting])
    entity.stored = {};
  const auto states = kv::prefix_range(context_.keys.prefix(folder::state));
  for (auto next = records.begin(); next != records.end();) {
    const auto& record = *next++;
    if (!kv::in_range(states, record.key))
      continue;
    auto key = context_.keys.entity_of(folder::state, record.key).value_or("");
    auto* entity = residents_.find({context_.layout.shard_of(key), key});
    if (entity == nullptr || entity->stage != resident_stage::exporting)
      continue;
    const bool has_reminders = next != records.end()
                               && next->key == context_.keys.key(folder::reminders, key);
    auto bytes = read_resident(*entity, record, has_reminders ? &*next : nullptr, reminders_since);
    if (entity->stored == entity->exported.modified && refused_rows_.count(*entity->location) == 0)
      continue;
    entity->exported = {};
    out.marked.insert(partition_of(key));
    out.rows.push_back(
      {std::move(key), std::move(bytes), record.mod_revision, record.create_revision});
  }
  for (const auto& entity : residents_[resident_stage::evicting])
    out.keys_to_verify.push_back(entity.location->second);
  for (const auto partition : out.partitions) {
    if (!mutated(mutant::database_gap_hidden))
      out.required.merge(marks_in(round_->marks, partition));
    if (const auto last = acknowledged_.find(partition); last != acknowledged_.end())
      out.required[{partition, session_}] = {last->second};
    if (needs_mark_upgrade(partition) || mutated(mutant::database_mark_too_new))
      out.marked.insert(partition);
  }
  return out;
}

/// The condition keeps a delayed transaction from hiding that the store has gone back in time.
void exporter::raise_horizon(export_request request) {
  const auto key = horizon_key(context_.keys);
  const kv::comparison has_fallen{
    kv::single_key(key), kv::compare_target::modified, kv::relation::less, horizon_.value, {}};
  context_.send(
    sharding::request{kv::change{txns::single_block_txn({{has_fallen}, {}, {txns::put(key, {})}})}},
    [this, sent = std::move(request)](const store_response& reply) mutable {
      const auto is_older = sharding::has_succeeded(reply);
      if (is_older.value_or(true) || round_->session != session_)
        return fail_round(is_older ? error{} : is_older.error());
      send_export(std::move(sent));
    });
}

void exporter::send_export(export_request request) {
  context_.send(std::move(request), [this](const result<database_reply>& x) { on_exported(x); });
}

void exporter::on_exported(const result<database_reply>& reply) {
  constexpr std::uint64_t upgrade_delay_ms_max = 60'000;
  if (!reply || round_->session != session_)
    return fail_round(reply ? error{} : reply.error());

  for (const auto partition : round_->partitions)
    if (reply->accepted.count(partition) != 0) {
      resume_partition(partition);
    } else if (acknowledged_.count(partition) != 0) {
      start_session();
      return fail_round(make_error(errc::database_unavailable,
                                   "The database has lost earlier exports. All states in the store "
                                   "are exported again."));
    } else {
      refused_partitions_.insert(partition);
    }
  for (const auto& [id, sequence] : reply->marks) {
    acknowledged_[id.first] = round_->stamp.sequence;
    if (needs_mark_upgrade(id.first))
      mark_upgrades_[id.first] = {
        round_->stamp,
        context_.now_ms() + std::min(context_.options.evict_after_ms, upgrade_delay_ms_max)};
  }
  if (reply->accepted.size() < round_->partitions.size())
    context_.report("The database refuses exports",
                    database_behind_error(refused_partitions_.size()));
  if (const auto refusal = reply->refusals.find({}); refusal != reply->refusals.end())
    context_.report("The database must allow writing and deleting rows without a state",
                    make_error(errc::invalid_argument, refusal->second.message));
  backoff_.record_success();
  batch_limit_.on_success(batch_size(), context_.now_ms() - round_->started_ms);
  const auto refused_before = refused_rows_.size();
  while (!residents_[resident_stage::exporting].empty())
    end_export(residents_[resident_stage::exporting].front(), *reply);
  const bool are_retries_succeeding = round_->is_check && refused_rows_.size() < refused_before;
  if (reply->has_expired_rows || are_retries_succeeding)
    next_check_ms_ = 0;
  verify_rows(*reply);
  keep_future_reminders(reply->wall_ms);
  evict();
}

/// Exports the states of all refused partitions again, if `partition` was among those.
void exporter::resume_partition(std::uint32_t partition) {
  if (refused_partitions_.erase(partition) == 0)
    return;
  for (auto& refused = residents_[resident_stage::refused]; !refused.empty();)
    residents_.move_to_back(refused.front(), resident_stage::inherited);
}

void exporter::end_export(resident& entity, const database_reply& reply) {
  const auto& key = entity.location->second;
  const auto partition = partition_of(key);
  if (refused_partitions_.count(partition) != 0)
    return residents_.move_to_back(entity, resident_stage::refused);
  if (const auto version = reply.versions.find(key);
      version != reply.versions.end() && reply.marks.count({partition, session_}) != 0) {
    ++context_.counts.exported_total;
    entity.exported = version->second;
    entity.saved_by = round_->stamp;
  }
  if (const auto refusal = reply.refusals.find(key); refusal != reply.refusals.end())
    return set_aside(entity,
                     (refusal->second.is_stored ? "is stored without its JSON. " : "isn't stored. ")
                       + refusal->second.message);
  if (entity.stored && entity.stored != entity.exported.modified)
    return set_aside(entity, "is stored without a witness, so its state stays in the store.");
  refused_rows_.erase(*entity.location);
  entity.since_ms = entity.has_changed_again ? round_->started_ms : context_.now_ms();
  if (entity.has_changed_again)
    residents_.move_to_back(entity, resident_stage::changed);
  else if (!entity.stored)
    residents_.remove(entity);
  else
    residents_.move_to_back(entity, resident_stage::exported);
}

void exporter::set_aside(resident& entity, const std::string& cause) {
  context_.report("The export will be retried",
                  make_error(errc::invalid_argument, "The entity's row " + cause),
                  entity.location->second);
  refused_rows_.insert(*entity.location);
  residents_.move_to_back(entity, resident_stage::set_aside);
  if (entity.has_changed_again)
    mark_changed(entity);
}

/// A round verifies up to twice as many rows as it exports, so that the eviction catches up.
std::size_t exporter::batch_size() const noexcept {
  return std::max(residents_[resident_stage::exporting].size(),
                  residents_[resident_stage::evicting].size() / 2);
}

/// `reason` is empty if the round's session has ended.
void exporter::fail_round(const error& reason) {
  const auto taken = batch_size();
  if (reason.code != errc::none)
    batch_limit_.on_failure(taken);
  const bool needs_smaller_batch = taken > 1 && reason.code == errc::response_too_large;
  if (reason.code != errc::none && !needs_smaller_batch) {
    backoff_.record_failure(context_.now_ms());
    if (reason.code == errc::database_unavailable || !sharding::is_transient(reason.code))
      context_.report(export_activity, reason);
  }
  for (auto& exporting = residents_[resident_stage::exporting]; !exporting.empty();) {
    auto& entity = exporting.back();
    entity.since_ms = std::min(entity.since_ms, changes_due_since_ms()); // It is due again.
    residents_.move_to_front(entity, resident_stage::changed);
  }
  end_round();
}

/// Returns the entities that weren't evicted to their queues.
void exporter::end_round() {
  for (auto& evicting = residents_[resident_stage::evicting]; !evicting.empty();) {
    auto& entity = evicting.back();
    residents_.move_to_front(entity, resident_stage::exported);
    if (entity.has_changed_again)
      mark_changed(entity);
  }
  round_.reset();
}

} // namespace quorate::durable
