#include "service/live/shard_overview.hpp"

#include <map>

namespace quorate::service {

namespace {

constexpr std::chrono::seconds shard_refresh_interval{2};

} // namespace

shard_summary summarize_shard_set(const shard_set& from) {
  shard_summary out;
  out.name = from.name;
  out.shard_count = from.shards.size();
  std::map<std::string, std::size_t> held;
  for (const auto& each : from.shards) {
    out.unowned_count += each.waits() ? 1 : 0;
    out.moving_count += each.moves() ? 1 : 0;
    ++held[each.holder];
  }
  for (const auto& member : from.members)
    out.shard_count_by_process.emplace_back(member.process, held[member.process]);
  return out;
}

const result<std::vector<shard_summary>>& shard_overview::fetch(const client& from) {
  const auto now = std::chrono::steady_clock::now();
  if (last_fetch_time_ && now - *last_fetch_time_ < shard_refresh_interval)
    return cached_summaries_;
  last_fetch_time_ = now;
  const auto all = list_shards(from);
  if (!all)
    return cached_summaries_ = all.error();
  cached_summaries_ = std::vector<shard_summary>{};
  for (const auto& each : *all)
    cached_summaries_->push_back(summarize_shard_set(each));
  return cached_summaries_;
}

} // namespace quorate::service
