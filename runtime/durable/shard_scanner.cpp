#include "runtime/durable/shard_scanner.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <limits>

namespace quorate::durable {

namespace {

/// The shard number in the scan of the `control_record`.
constexpr auto no_shard = std::numeric_limits<std::uint32_t>::max();

} // namespace

void shard_scanner::add_shard(std::uint32_t shard) {
  if (shards_.empty())
    add_scan(subject::control, no_shard, true);
  shards_.insert(shard);
  add_scan(subject::owner, shard, false);
  add_scan(subject::inbox, shard, true);
  if (!mutated(mutant::durable_reminder_lost))
    add_scan(subject::reminders, shard, false);
}

void shard_scanner::rescan(bool includes_inboxes) {
  const auto is_repeated = [includes_inboxes](const scan& x) {
    return x.kind == subject::reminders
           || (includes_inboxes && x.kind == subject::inbox && !x.opens_watch);
  };
  scans_.erase(std::remove_if(scans_.begin(), scans_.end(), is_repeated), scans_.end());
  for (const auto shard : shards_) {
    if (includes_inboxes)
      add_scan(subject::inbox, shard, false);
    add_scan(subject::reminders, shard, false);
  }
}

void shard_scanner::add_scan(subject kind, std::uint32_t shard, bool opens_watch) {
  if (kind == subject::reminders && !scans_reminders_)
    return;
  const auto folder_of_kind = kind == subject::inbox ? folder::inbox : folder::reminders;
  enqueue({kind, shard,
           kind == subject::control ? kv::single_key(keys_.control())
           : kind == subject::owner ? kv::single_key(keys_.owner(shard))
                                    : keys_.shard_range(folder_of_kind, shard, shard_count_),
           opens_watch});
}

void shard_scanner::enqueue(scan next) {
  const auto is_record = [](const scan& x) { return x.kind <= subject::owner; };
  const auto position = next.kind == subject::control ? scans_.begin()
                        : is_record(next)
                          ? std::partition_point(scans_.begin(), scans_.end(), is_record)
                          : scans_.end();
  scans_.insert(position, std::move(next));
}

void shard_scanner::remove_shard(std::uint32_t shard) {
  shards_.erase(shard);
  remove_scans(shard);
  if (shards_.empty())
    remove_scans(no_shard);
}

void shard_scanner::remove_scans(std::uint32_t shard) {
  scans_.erase(std::remove_if(scans_.begin(), scans_.end(),
                              [shard](const scan& x) { return x.shard == shard; }),
               scans_.end());
  if (current_ && current_->shard == shard)
    current_.reset();
  const auto watch = std::find_if(watches_.begin(), watches_.end(),
                                  [shard](const auto& x) { return x.second.shard == shard; });
  if (watch != watches_.end()) {
    effects_.closed_watches.push_back(watch->first);
    watches_.erase(watch);
  }
}

std::optional<sharding::request> shard_scanner::next_request() {
  constexpr std::uint64_t page_keys_max = 2'000; // A few milliseconds of the receiving thread.
  if (!backoff_.may_send(clock_.now().steady_ms) || is_reading_ || scans_.empty())
    return std::nullopt;
  is_reading_ = true;
  current_ = std::move(scans_.front());
  scans_.pop_front();
  auto page = txns::key_value_query(current_->rest);
  page.keys_only = current_->kind == subject::inbox;
  page.limit = page_keys_max;
  return sharding::request{kv::store_request{kv::range_request{std::move(page)}}};
}

/// The pages need no common revision: the watch reports every message after the first page.
shard_scanner::found_records shard_scanner::on_reply(const store_response& reply) {
  is_reading_ = false;
  auto scanned = std::exchange(current_, std::nullopt);
  if (!scanned)
    return {};
  const auto* page = sharding::reply_in<kv::range_reply>(reply);
  if (page == nullptr) {
    enqueue(std::move(*scanned));
    back_off(sharding::failure_of(reply));
    return {};
  }
  backoff_.record_success();
  if (std::exchange(scanned->opens_watch, false)) {
    auto& watch = effects_.opened_watches.emplace_back();
    watch.id = kv::watch_id{++last_watch_};
    watch.keys = scanned->rest;
    watch.start_revision = revision{page->store_revision.value + 1};
    watch.include_deletions = scanned->kind == subject::control;
    watches_.emplace(watch.id, *scanned);
  }
  const auto& records = page->range.records;
  if (scanned->kind == subject::control)
    return {{records.empty() ? kv::record{{}, {}, {}, page->store_revision} : records.front()}};
  if (scanned->kind == subject::owner)
    return {{}, {{scanned->shard, records.empty() ? shared_bytes{} : records.front().value}}};
  for (const auto& record : records)
    add_to_agenda(*scanned, record);
  if (page->range.has_more && !records.empty()) {
    scanned->rest.from = records.back().key + '\0';
    enqueue(std::move(*scanned));
  }
  return {};
}

shard_scanner::found_records shard_scanner::on_watch(
  kv::watch_id id, const client_side::watch_notification& update) {
  found_records out;
  const auto watch = watches_.find(id);
  if (watch == watches_.end())
    return out;
  const auto& source = watch->second;
  if (const auto* batch = std::get_if<kv::watch_batch>(&update)) {
    for (const auto& event : batch->events)
      if (source.kind == subject::control)
        out.control.push_back(event.current);
      else if (!is_parked(event.current.key)) // This process has parked that question.
        add_to_agenda(source, event.current);
  } else if (const auto* failure = std::get_if<error>(&update)) {
    add_scan(source.kind, source.shard, true);
    effects_.closed_watches.push_back(id);
    watches_.erase(watch);
    back_off(*failure);
  }
  return out;
}

void shard_scanner::add_to_agenda(const scan& source, const kv::record& record) {
  const auto now = clock_.now();
  last_revision_ = std::max(last_revision_, record.mod_revision);
  auto key = keys_.entity_of(source.kind == subject::inbox ? folder::inbox : folder::reminders,
                             record.key);
  if (!key)
    return;
  if (source.kind == subject::inbox) {
    const auto due_ms = is_parked(record.key) ? pace_parked(*key) : now.steady_ms;
    return agenda_.hint_deliveries({source.shard, std::move(*key)}, due_ms, due_ms);
  }
  // An unreadable record wakes its entity, whose load reports the problem, as it purges rows.
  const auto stored = read_entity_record(record.value.view());
  agenda_.hint_reminder({source.shard, std::move(*key)},
                        is_due_at_once(stored) ? now.wall_ms : clock_.due_ms(stored->reminders));
}

/// Returns when an entity repeats its parked questions. Few of them have missed a change, so their
/// loads are spread out, and delay no other delivery.
std::uint64_t shard_scanner::pace_parked(const std::string& entity) {
  constexpr std::uint64_t interval_us = 250;
  if (std::exchange(last_parked_entity_, entity) != entity)
    parked_due_us_ += interval_us;
  parked_due_us_ = std::max(parked_due_us_, clock_.now().steady_ms * 1'000);
  return parked_due_us_ / 1'000;
}

/// Also retries after a refusal, because an operator may grant the missing permission.
void shard_scanner::back_off(const error& reason) {
  if (!sharding::is_transient(reason.code) && reason.code != errc::compacted
      && reason.code != backoff_.last_error().code)
    effects_.problems.push_back(
      {{}, make_error(reason.code, "Reminders and inboxes can't be read: " + reason.message)});
  backoff_.record_failure(clock_.now().steady_ms, reason);
}

} // namespace quorate::durable
