#include "runtime/client/range_copy.hpp"

#include "runtime/base/tables/error_table.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

namespace quorate::client_side {

/// One revision is read to its end, however many answers that takes.
kv::store_request range_copy::next_read() {
  state_ = state::reads;
  kv::range_request out;
  out.what.keys = keys_;
  if (!pages_.empty()) {
    out.what.keys.from = pages_.back().key + '\0';
    out.what.at = read_at_;
  }
  return out;
}

std::vector<range_copy::change> range_copy::on_read(result<kv::store_reply> found) {
  state_ = state::empty;
  auto* reply = found ? std::get_if<kv::range_reply>(&*found) : nullptr;
  if (reply == nullptr) {
    pages_.clear(); // Perhaps that revision is compacted.
    failure_ = found ? make_error(errc::malformed) : found.error();
    return {};
  }
  if (pages_.empty())
    read_at_ = reply->store;
  auto& records = reply->found.records;
  pages_.insert(pages_.end(), std::make_move_iterator(records.begin()),
                std::make_move_iterator(records.end()));
  if (reply->found.more && !records.empty())
    return {};
  state_ = state::watches;
  failure_ = {};
  ++number_;
  at_ = read_at_;
  return replace(std::exchange(pages_, {}));
}

std::vector<range_copy::change> range_copy::replace(std::vector<kv::record> by) {
  std::vector<change> out;
  parts_.clear(); // What is left of that write was just read.
  auto before = std::exchange(all_, {});
  for (auto& each : by) {
    const auto old = before.find(each.key);
    if (old == before.end() || old->second.modified != each.modified)
      out.push_back({each.key, each});
    if (old != before.end())
      before.erase(old);
    all_.emplace(each.key, std::move(each));
  }
  for (const auto& [key, was] : before)
    out.push_back({key, std::nullopt});
  return out;
}

kv::watch_begin range_copy::watch_request() const {
  kv::watch_begin out;
  out.keys = keys_;
  out.from = revision{at_.value + 1};
  return out;
}

std::vector<range_copy::change> range_copy::on_news(watch_news what) {
  if (auto* batch = std::get_if<kv::watch_batch>(&what))
    return apply(std::move(*batch));
  if (const auto* progress = std::get_if<watch_progress>(&what))
    at_ = std::max(at_, revision{progress->next.value - 1});
  if (const auto* service = std::get_if<watch_service>(&what))
    failure_ = service->works
                 ? error{}
                 : make_error(errc::unreachable, "No node currently serves the watch.");
  if (auto* failed = std::get_if<error>(&what)) {
    state_ = state::empty;
    failure_ = std::move(*failed);
  }
  return {};
}

bool range_copy::has_failed_permanently() const noexcept {
  return failure_.code == errc::shutting_down || base::has_trait(failure_.code, base::permanent);
}

std::vector<range_copy::change> range_copy::apply(kv::watch_batch batch) {
  std::vector<change> out;
  parts_.insert(parts_.end(), std::make_move_iterator(batch.events.begin()),
                std::make_move_iterator(batch.events.end()));
  if (!batch.whole)
    return out;
  for (auto& each : std::exchange(parts_, {})) {
    if (each.erased) {
      all_.erase(each.now.key);
      out.push_back({std::move(each.now.key), std::nullopt});
      continue;
    }
    out.push_back({each.now.key, each.now});
    all_.insert_or_assign(each.now.key, std::move(each.now));
  }
  at_ = revision{batch.next.value - 1};
  return out;
}

std::vector<watch_news> by_revision(watch_news news) {
  auto* batch = std::get_if<kv::watch_batch>(&news);
  if (batch == nullptr || batch->events.empty())
    return {std::move(news)};
  std::vector<watch_news> out;
  for (auto& event : batch->events) {
    const revision next{event.now.modified.value + 1};
    if (out.empty() || std::get<kv::watch_batch>(out.back()).next != next)
      out.emplace_back(kv::watch_batch{batch->id, {}, next, true});
    std::get<kv::watch_batch>(out.back()).events.push_back(std::move(event));
  }
  std::get<kv::watch_batch>(out.back()).whole = batch->whole;
  return out;
}

} // namespace quorate::client_side
