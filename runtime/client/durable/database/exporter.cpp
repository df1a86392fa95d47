// The part of `exporter` that finds changed states and exports them.
#include "runtime/client/durable/database/exporter.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/client/durable/database/marks.hpp"
#include "runtime/client/durable/database/transactions.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

constexpr std::size_t export_key_bytes_target = std::size_t{256} << 10;
constexpr const char* export_activity = "States can't be exported";

constexpr std::array unexported_stages{resident_stage::changed, resident_stage::inherited,
                                       resident_stage::refused, resident_stage::exporting};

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

exporter::exporter(database_context& context, base::random rng, use_lookup last_use_ms)
  : context_(context),
    rng_(rng),
    last_use_ms_(std::move(last_use_ms)),
    batch_keys_max_(context.options.batch_keys_max) {
  // nop
}

// -- events ---------------------------------------------------------------------------------------

void exporter::add_shard(std::uint32_t shard, revision token) {
  tokens_[shard] = token;
  rescan();
}

void exporter::remove_shard(std::uint32_t shard) {
  tokens_.erase(shard);
  residents_.remove_shard(shard);
  if (!tokens_.empty())
    return;
  refused_partitions_.clear();
  scan_since_ms_ = never;
}

void exporter::set_attachment(const attachment& current, revision modified) {
  control_revision_ = modified;
  if (current.epoch == attachment_.epoch)
    return;
  attachment_ = current;
  for (const auto& [shard, token] : tokens_)
    residents_.remove_shard(shard);
  refused_partitions_.clear();
  start_session();
  scan_since_ms_ = never;
  rescan();
}

void exporter::on_changed(const address& location) {
  if (!is_active() || tokens_.count(location.first) == 0)
    return;
  if (auto* known = residents_.find(location))
    mark_changed(*known);
  else
    residents_.add(location, resident_stage::changed, context_.now_ms());
}

void exporter::mark_changed(resident& entity) {
  if (entity.stage == resident_stage::exporting || entity.stage == resident_stage::evicting) {
    entity.has_changed_again = true;
  } else if (entity.stage == resident_stage::exported
             || entity.stage == resident_stage::inherited) {
    entity.since_ms = context_.now_ms();
    residents_.move_to_back(entity, resident_stage::changed);
  }
}

void exporter::start_session() {
  session_ = rng_.next();
  acknowledged_.clear();
  next_check_ms_ = 0;
  for (const auto stage : {resident_stage::evicting, resident_stage::exported})
    while (!residents_[stage].empty()) {
      auto& entity = residents_[stage].back();
      entity.since_ms = context_.now_ms();
      residents_.move_to_back(entity, resident_stage::inherited);
    }
  for (const auto stage : unexported_stages)
    for (auto& entity : residents_[stage])
      entity.exported = {};
}

// -- scheduling -----------------------------------------------------------------------------------

void exporter::advance() {
  if (!is_active())
    return;
  const auto now_ms = context_.now_ms();
  if (scan_backoff_.may_send(now_ms) && !is_page_in_flight_ && (needs_scan_ || scan_cursor_))
    send_scan();
  if (now_ms >= memory_check_due_ms())
    check_memory();
  // No round starts if all states that were due for eviction have been used meanwhile.
  while (backoff_.may_send(now_ms) && now_ms >= round_due_ms())
    start_round();
}

std::uint64_t exporter::due_ms() const {
  if (!is_active())
    return never;
  const auto scan_ms = scan_backoff_.not_before_ms();
  return std::min({scan_ms != 0 ? scan_ms : never, memory_check_due_ms(),
                   std::max(round_due_ms(), backoff_.not_before_ms())});
}

/// Returns the time of the latest change that has waited for the export delay.
std::uint64_t exporter::changes_due_since_ms() const noexcept {
  return context_.now_ms() - std::min(context_.now_ms(), context_.options.export_delay_ms);
}

std::uint64_t exporter::round_due_ms() const {
  if (round_)
    return never;
  if (!residents_[resident_stage::inherited].empty())
    return 0;
  const auto& changed = residents_[resident_stage::changed];
  return std::min(
    {next_check_ms_, eviction_due_ms(),
     changed.empty() ? never : changed.front().since_ms + context_.options.export_delay_ms});
}

void exporter::add_counts(database_counts& counts) const {
  if (!is_active())
    return;
  auto since_ms = std::min(scan_since_ms_, context_.now_ms());
  for (const auto stage : unexported_stages) {
    counts.unexported += residents_[stage].size();
    if (!residents_[stage].empty())
      since_ms = std::min(since_ms, residents_[stage].front().since_ms);
  }
  counts.export_lag_ms = context_.now_ms() - since_ms;
  counts.refused_partitions = refused_partitions_.size();
}

// -- scans ----------------------------------------------------------------------------------------

void exporter::rescan() {
  if (!is_active())
    return;
  needs_scan_ = true;
  scan_since_ms_ = std::min(scan_since_ms_, context_.now_ms());
}

/// The keys of states aren't ordered by shard, so one scan serves all shards.
void exporter::send_scan() {
  constexpr std::uint64_t page_keys_max = 2'000;
  auto page = txns::keys_only_query(kv::prefix_range(context_.keys.prefix(folder::state)));
  if (!scan_cursor_) {
    scan_cursor_ = page.keys.from;
    needs_scan_ = false;
  }
  page.keys.from = *scan_cursor_;
  page.limit = page_keys_max;
  is_page_in_flight_ = true;
  context_.send(sharding::request{kv::store_request{kv::range_request{std::move(page)}}},
                [this](const store_response& reply) { on_scan(reply); });
}

void exporter::on_scan(const store_response& reply) {
  is_page_in_flight_ = false;
  const auto* page = reply ? std::get_if<kv::range_reply>(&*reply) : nullptr;
  if (page == nullptr) {
    if (!reply && !sharding::is_transient(reply.error().code))
      context_.report(export_activity, reply.error());
    return scan_backoff_.record_failure(context_.now_ms());
  }
  scan_backoff_.record_success();
  const auto& records = page->range.records;
  for (const auto& record : records) {
    const auto key = context_.keys.entity_of(folder::state, record.key).value_or("");
    const address location{context_.layout.shard_of(key), key};
    if (!is_active() || key.empty() || tokens_.count(location.first) == 0)
      continue;
    if (auto* known = residents_.find(location); known == nullptr)
      residents_.add(location, resident_stage::inherited, context_.now_ms())
        .stored = record.mod_revision;
    else if (known->stored < record.mod_revision)
      mark_changed(*known);
  }
  if (page->range.has_more && !records.empty()) {
    scan_cursor_ = records.back().key + '\0';
    return;
  }
  scan_cursor_.reset();
  if (!needs_scan_)
    scan_since_ms_ = never;
  residents_[resident_stage::inherited].sort(
    [](const resident& a, const resident& b) { return a.stored > b.stored; });
}

// -- rounds ---------------------------------------------------------------------------------------

void exporter::start_round() {
  round_ = round{session_, context_.now_ms()};
  if (context_.now_ms() >= next_check_ms_) {
    next_check_ms_ = context_.now_ms() + context_.options.check_interval_ms;
    if (attachment_.phase == attachment_phase::detaching)
      context_.report("No state is evicted",
                      make_error(errc::precondition_failed,
                                 "The set is being detached. If 'quorate entity detach' has been "
                                 "interrupted, repeat it."));
    const auto shards = context_.layout.count;
    for (const auto& [shard, token] : tokens_)
      for (auto partition = shard * partition_count / shards;
           partition * shards < (shard + 1) * partition_count; ++partition)
        round_->partitions.insert(partition);
    for (auto next = refused_partitions_.begin(); next != refused_partitions_.end();)
      next = round_->partitions.count(*next) != 0 ? std::next(next)
                                                  : refused_partitions_.erase(next);
  }
  auto queries = take_changes();
  take_idle_states();
  if (round_->partitions.empty())
    return round_.reset();
  if (!queries.empty())
    for (const auto& prefix : {context_.keys.prefix(folder::layout), context_.keys.types_prefix()})
      queries.emplace_back(txns::key_value_query(kv::prefix_range(prefix)));
  queries.emplace_back(txns::key_value_query(mark_range(context_.keys)));
  context_.send(grouped_read(queries), [this](const store_response& reply) { on_states(reply); });
}

/// Returns the queries for the next batch. Inherited states get at least half of a batch.
std::vector<kv::txn_step> exporter::take_changes() {
  std::vector<kv::txn_step> out;
  auto& changed = residents_[resident_stage::changed];
  auto& inherited = residents_[resident_stage::inherited];
  // A round that has another reason leaves recent changes alone, or busy entities would be exported
  // as often as rounds run.
  const bool takes_changed = !changed.empty() && changed.front().since_ms <= changes_due_since_ms();
  for (std::size_t bytes = 0; out.size() < batch_keys_max_ && bytes < export_key_bytes_target;) {
    const bool has_changed = takes_changed && !changed.empty();
    if (!has_changed && inherited.empty())
      break;
    auto& entity = has_changed && (inherited.empty() || out.size() % 2 == 0) ? changed.front()
                                                                             : inherited.front();
    const auto& key = entity.location->second;
    bytes += key.size();
    entity.has_changed_again = false;
    residents_.move_to_back(entity, resident_stage::exporting);
    round_->partitions.insert(partition_of(key));
    out.emplace_back(txns::key_value_query(kv::single_key(context_.keys.key(folder::state, key))));
  }
  return out;
}

void exporter::on_states(const store_response& reply) {
  const auto records = records_in(reply);
  if (!records || round_->session != session_)
    return fail_round(records ? error{} : records.error());
  export_request request{context_.options.cluster, attachment_.id, session_, ++last_sequence_,
                         round_->partitions};
  request.retention_ms = context_.options.retention_ms;
  round_->omits_json = std::exchange(omits_json_, false);
  if (!round_->omits_json)
    request.layouts = layouts_in(context_.keys, *records);
  for (auto& entity : residents_[resident_stage::exporting])
    entity.stored = {};
  const auto states = kv::prefix_range(context_.keys.prefix(folder::state));
  const auto marks = mark_range(context_.keys);
  for (const auto& record : *records) {
    if (kv::in_range(marks, record.key))
      round_->marks.push_back(record);
    if (!kv::in_range(states, record.key))
      continue;
    auto key = context_.keys.entity_of(folder::state, record.key).value_or("");
    auto* entity = residents_.find({context_.layout.shard_of(key), key});
    if (entity == nullptr || entity->stage != resident_stage::exporting)
      continue;
    entity->stored = record.mod_revision;
    entity->is_tombstone = record.value.view() == tombstone;
    if (entity->stored != entity->exported)
      request.rows.push_back({std::move(key), entity->is_tombstone ? shared_bytes{} : record.value,
                              record.mod_revision, record.create_revision});
  }
  for (const auto& mark : read_marks(context_.keys, round_->marks))
    if (request.partitions.count(mark.first.first) != 0 && !mutated(mutant::database_gap_hidden))
      request.required.insert(mark);
  for (const auto& [partition, sequence] : acknowledged_)
    if (request.partitions.count(partition) != 0)
      request.required[{partition, session_}] = sequence;
  context_.send(std::move(request), [this, sequence = last_sequence_](const auto& exported) {
    on_exported(sequence, exported);
  });
}

void exporter::on_exported(std::uint64_t sequence, const result<database_reply>& reply) {
  if (!reply || round_->session != session_)
    return fail_round(reply ? error{} : reply.error());
  bool has_recovered = false;
  for (const auto partition : round_->partitions)
    if (reply->accepted.count(partition) != 0) {
      acknowledged_[partition] = sequence;
      has_recovered |= refused_partitions_.erase(partition) != 0;
    } else if (acknowledged_.count(partition) != 0) {
      start_session();
      return fail_round(make_error(errc::database_unavailable,
                                   "The database has lost earlier exports. All states in the store "
                                   "are exported again."));
    } else {
      refused_partitions_.insert(partition);
    }
  if (reply->accepted.size() < round_->partitions.size())
    context_.report("The database refuses exports",
                    database_behind_error(refused_partitions_.size()));
  backoff_.record_success();
  batch_keys_max_ = std::min(2 * batch_keys_max_, context_.options.batch_keys_max);
  if (reply->has_expired_rows)
    next_check_ms_ = 0;
  while (has_recovered && !residents_[resident_stage::refused].empty())
    residents_.move_to_back(residents_[resident_stage::refused].front(), resident_stage::inherited);
  while (!residents_[resident_stage::exporting].empty())
    end_export(residents_[resident_stage::exporting].front());
  evict();
}

void exporter::end_export(resident& entity) {
  if (refused_partitions_.count(partition_of(entity.location->second)) != 0)
    return residents_.move_to_back(entity, resident_stage::refused);
  context_.counts.exported_total += entity.stored && entity.stored != entity.exported ? 1 : 0;
  entity.exported = entity.stored;
  entity.since_ms = entity.has_changed_again ? round_->started_ms : context_.now_ms();
  if (entity.has_changed_again)
    residents_.move_to_back(entity, resident_stage::changed);
  else if (!entity.stored)
    residents_.remove(entity);
  else if (entity.is_tombstone)
    residents_.move_to_front(entity, resident_stage::exported);
  else
    residents_.move_to_back(entity, resident_stage::exported);
}

/// `reason` is empty if the round's session has ended.
void exporter::fail_round(const error& reason) {
  const auto taken = residents_[resident_stage::exporting].size();
  if (reason.code != errc::none)
    batch_keys_max_ = std::max<std::size_t>((taken != 0 ? taken : batch_keys_max_) / 2, 1);
  // An index or a constraint of the database's user may refuse the JSON of a state.
  const bool is_content_refused = reason.code == errc::invalid_argument && !round_->omits_json;
  const bool needs_smaller_batch = taken > 1
                                   && (is_content_refused || reason.code == errc::answer_too_long);
  if (taken == 1 && is_content_refused) {
    omits_json_ = true;
    context_.report("A state is exported without its JSON", reason);
  } else if (reason.code != errc::none && !needs_smaller_batch) {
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
