#include "runtime/client/durable/shard_scanner.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/client/durable/records.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate::durable {

void shard_scanner::add_shard(std::uint32_t shard) {
  add_scan(shard, folder::inbox);
  if (!mutated(mutant::durable_reminder_lost))
    add_scan(shard, folder::reminders);
}

void shard_scanner::add_scan(std::uint32_t shard, folder kind) {
  scans_.push_back({shard, kind, keys_.shard_range(kind, shard, shard_count_)});
}

void shard_scanner::remove_shard(std::uint32_t shard) {
  scans_.erase(std::remove_if(scans_.begin(), scans_.end(),
                              [shard](const scan& x) { return x.shard == shard; }),
               scans_.end());
  if (current_ && current_->shard == shard)
    current_.reset();
  const auto watch = std::find_if(watched_shards_.begin(), watched_shards_.end(),
                                  [shard](const auto& x) { return x.second == shard; });
  if (watch != watched_shards_.end()) {
    effects_.closed_watches.push_back(watch->first);
    watched_shards_.erase(watch);
  }
}

std::optional<sharding::request> shard_scanner::next_request(std::uint64_t now_ms) {
  constexpr std::uint64_t page_keys_max = 2'000; // A few milliseconds of the receiving thread.
  if (!backoff_.may_send(now_ms) || is_reading_ || scans_.empty())
    return std::nullopt;
  is_reading_ = true;
  current_ = std::move(scans_.front());
  scans_.pop_front();
  auto page = txns::key_value_query(current_->rest);
  page.keys_only = current_->kind == folder::inbox;
  page.limit = page_keys_max;
  return sharding::request{kv::store_request{kv::range_request{std::move(page)}}};
}

/// The pages need no common revision: the watch reports every message after the first page.
void shard_scanner::on_reply(const store_response& reply, instant now) {
  is_reading_ = false;
  auto scanned = std::exchange(current_, std::nullopt);
  if (!scanned)
    return;
  const auto* page = reply ? std::get_if<kv::range_reply>(&*reply) : nullptr;
  if (page == nullptr) {
    scans_.push_back(std::move(*scanned));
    return back_off(reply ? make_error(errc::malformed) : reply.error(), now.steady_ms);
  }
  backoff_.record_success();
  if (!std::exchange(scanned->has_started, true) && scanned->kind == folder::inbox) {
    auto& watch = effects_.opened_watches.emplace_back();
    watch.id = kv::watch_id{++last_watch_};
    watch.keys = scanned->rest;
    watch.start_revision = revision{page->store_revision.value + 1};
    watch.include_deletions = false;
    watched_shards_.emplace(watch.id, scanned->shard);
  }
  for (const auto& record : page->range.records)
    add_to_agenda(scanned->shard, scanned->kind, record, now);
  if (page->range.has_more && !page->range.records.empty()) {
    scanned->rest.from = page->range.records.back().key + '\0';
    scans_.push_back(std::move(*scanned));
  }
}

void shard_scanner::on_watch(kv::watch_id id, const client_side::watch_notification& update,
                             instant now) {
  const auto watch = watched_shards_.find(id);
  if (watch == watched_shards_.end())
    return;
  if (const auto* batch = std::get_if<kv::watch_batch>(&update)) {
    for (const auto& event : batch->events)
      add_to_agenda(watch->second, folder::inbox, event.current, now);
  } else if (const auto* failure = std::get_if<error>(&update)) {
    add_scan(watch->second, folder::inbox);
    effects_.closed_watches.push_back(id);
    watched_shards_.erase(watch);
    back_off(*failure, now.steady_ms);
  }
}

void shard_scanner::add_to_agenda(std::uint32_t shard, folder kind, const kv::record& record,
                                  instant now) {
  auto key = keys_.entity_of(kind, record.key);
  if (!key)
    return;
  if (kind == folder::inbox)
    return agenda_.hint_messages({shard, std::move(*key)}, now.wall_ms);
  // Unreadable reminders wake their entity, whose load reports the problem.
  const auto reminders = read_record<reminder_list>(record.value.view());
  agenda_.hint_reminder({shard, std::move(*key)},
                        reminders && !reminders->empty() ? reminders->front().due_ms : now.wall_ms);
}

/// Also retries after a refusal, because an operator may grant the missing permission.
void shard_scanner::back_off(const error& reason, std::uint64_t now_ms) {
  if (!sharding::is_transient(reason.code) && reason.code != errc::compacted
      && reason.code != backoff_.last_error().code)
    effects_.problems.push_back(
      {{}, make_error(reason.code, "Reminders and inboxes can't be read: " + reason.message)});
  backoff_.record_failure(now_ms, reason);
}

} // namespace quorate::durable
