#include "service/live/shard_overview.hpp"

#include <map>

namespace quorate::service {

namespace {

constexpr std::chrono::seconds shard_refresh_interval{2};

} // namespace

shard_summary summarize(const shard_set& from) {
  shard_summary out;
  out.name = from.name;
  out.count = from.shards.size();
  std::map<std::string, std::size_t> held;
  for (const auto& each : from.shards) {
    out.waiting += each.waits() ? 1 : 0;
    out.moving += each.moves() ? 1 : 0;
    ++held[each.holder];
  }
  for (const auto& member : from.members)
    out.owners.emplace_back(member.process, held[member.process]);
  return out;
}

const result<std::vector<shard_summary>>& shard_overview::fetch(const client& from) {
  const auto now = std::chrono::steady_clock::now();
  if (read_at_ && now - *read_at_ < shard_refresh_interval)
    return newest_;
  read_at_ = now;
  const auto all = list_shards(from);
  if (!all)
    return newest_ = all.error();
  newest_ = std::vector<shard_summary>{};
  for (const auto& each : *all)
    newest_->push_back(summarize(each));
  return newest_;
}

} // namespace quorate::service
