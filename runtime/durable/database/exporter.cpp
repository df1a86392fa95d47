// The part of `exporter` that finds changed states and schedules the rounds.
#include "runtime/durable/database/exporter.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

constexpr std::array unexported_stages{resident_stage::changed, resident_stage::inherited,
                                       resident_stage::refused, resident_stage::exporting};

} // namespace

exporter::exporter(database_context& context, base::random rng, callbacks host)
  : context_(context),
    rng_(rng),
    host_(std::move(host)),
    batch_limit_(context.options.batch_keys_max) {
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
  refused_rows_.erase(refused_rows_.lower_bound({shard, {}}),
                      refused_rows_.lower_bound({shard + 1, {}}));
  if (!tokens_.empty())
    return;
  refused_partitions_.clear();
  scan_since_ms_ = never;
}

void exporter::restart() {
  refused_rows_.clear();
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
  } else if (entity.stage == resident_stage::exported || entity.stage == resident_stage::inherited
             || entity.stage == resident_stage::set_aside) {
    entity.since_ms = context_.now_ms();
    residents_.move_to_back(entity, resident_stage::changed);
  }
}

void exporter::start_session() {
  session_ = rng_.next();
  acknowledged_.clear();
  mark_upgrades_.clear();
  next_check_ms_ = 0;
  for (const auto stage :
       {resident_stage::evicting, resident_stage::exported, resident_stage::set_aside})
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
  if (!may_export())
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
  if (!may_export())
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
  counts.failover_margin_ms = context_.now_ms() < early_until_ms_ ? early_idle_ms_
                                                                  : context_.options.evict_after_ms;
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
  counts.refused_rows = refused_rows_.size();
}

std::set<std::uint32_t> exporter::owned_partitions() const {
  std::set<std::uint32_t> out;
  const auto shards = context_.layout.count;
  for (const auto& [shard, token] : tokens_)
    for (auto partition = shard * partition_count / shards;
         partition * shards < (shard + 1) * partition_count; ++partition)
      out.insert(partition);
  return out;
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
  const auto page = sharding::to_range_reply(store_response{reply});
  if (!page) {
    if (!sharding::is_transient(page.error().code))
      context_.report("States can't be scanned", page.error());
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

} // namespace quorate::durable
