#include "runtime/client/range_cache.hpp"

#include "runtime/base/tables/error_table.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

namespace quorate::client_side {

/// Reads all pages at the first page's revision.
kv::store_request range_cache::next_read_request() {
  state_ = state::reading;
  kv::range_request out;
  out.query.keys = keys_;
  if (!partial_read_records_.empty()) {
    out.query.keys.from = partial_read_records_.back().key + '\0';
    out.query.at_revision = read_revision_;
  }
  return out;
}

std::vector<range_cache::change> range_cache::on_read_reply(result<kv::store_reply> found) {
  state_ = state::needs_read;
  auto* reply = found ? std::get_if<kv::range_reply>(&*found) : nullptr;
  if (reply == nullptr) {
    // Start over, because the pages' revision may have been compacted.
    partial_read_records_.clear();
    failure_ = found ? make_error(errc::malformed) : found.error();
    return {};
  }
  if (partial_read_records_.empty())
    read_revision_ = reply->store_revision;
  auto& records = reply->range.records;
  partial_read_records_.insert(partial_read_records_.end(),
                               std::make_move_iterator(records.begin()),
                               std::make_move_iterator(records.end()));
  if (reply->range.has_more && !records.empty())
    return {};
  state_ = state::watching;
  failure_ = {};
  ++watch_generation_;
  revision_ = read_revision_;
  return replace_records(std::exchange(partial_read_records_, {}));
}

std::vector<range_cache::change> range_cache::replace_records(std::vector<kv::record> fresh) {
  std::vector<change> out;
  partial_events_.clear(); // The fresh records already include these events.
  auto before = std::exchange(records_, {});
  for (auto& record : fresh) {
    const auto old = before.find(record.key);
    if (old == before.end() || old->second.mod_revision != record.mod_revision)
      out.push_back({record.key, record});
    if (old != before.end())
      before.erase(old);
    records_.emplace(record.key, std::move(record));
  }
  for (const auto& [key, was] : before)
    out.push_back({key, std::nullopt});
  return out;
}

kv::watch_begin range_cache::watch_request() const {
  kv::watch_begin out;
  out.keys = keys_;
  out.start_revision = revision{revision_.value + 1};
  return out;
}

std::vector<range_cache::change> range_cache::on_watch_event(watch_notification update) {
  if (auto* batch = std::get_if<kv::watch_batch>(&update))
    return apply(std::move(*batch));
  if (const auto* progress = std::get_if<watch_progress>(&update))
    revision_ = std::max(revision_, revision{progress->next_revision.value - 1});
  if (const auto* service = std::get_if<watch_availability>(&update))
    failure_ = service->is_available
                 ? error{}
                 : make_error(errc::unreachable, "No node currently serves the watch.");
  if (auto* failed = std::get_if<error>(&update)) {
    state_ = state::needs_read;
    failure_ = std::move(*failed);
  }
  return {};
}

bool range_cache::has_failed_permanently() const noexcept {
  return failure_.code == errc::shutting_down || base::has_trait(failure_.code, base::permanent);
}

std::vector<range_cache::change> range_cache::apply(kv::watch_batch batch) {
  std::vector<change> out;
  partial_events_.insert(partial_events_.end(), std::make_move_iterator(batch.events.begin()),
                         std::make_move_iterator(batch.events.end()));
  if (!batch.is_revision_complete)
    return out;
  for (auto& event : std::exchange(partial_events_, {})) {
    if (event.erased) {
      records_.erase(event.current.key);
      out.push_back({std::move(event.current.key), std::nullopt});
      continue;
    }
    out.push_back({event.current.key, event.current});
    records_.insert_or_assign(event.current.key, std::move(event.current));
  }
  revision_ = revision{batch.next_revision.value - 1};
  return out;
}

std::vector<watch_notification> split_by_revision(watch_notification update) {
  auto* batch = std::get_if<kv::watch_batch>(&update);
  if (batch == nullptr || batch->events.empty())
    return {std::move(update)};
  std::vector<watch_notification> out;
  for (auto& event : batch->events) {
    const revision next{event.current.mod_revision.value + 1};
    if (out.empty() || std::get<kv::watch_batch>(out.back()).next_revision != next)
      out.emplace_back(kv::watch_batch{batch->id, {}, next, true});
    std::get<kv::watch_batch>(out.back()).events.push_back(std::move(event));
  }
  std::get<kv::watch_batch>(out.back()).is_revision_complete = batch->is_revision_complete;
  return out;
}

} // namespace quorate::client_side
