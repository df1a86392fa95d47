#include "runtime/durable/sql/memory_items.hpp"

#include "runtime/base/big_endian.hpp"
#include "runtime/durable/sql/items.hpp"

#include <algorithm>

namespace quorate::durable::sql {

item_reply memory_items::execute(const item_request& request, std::uint64_t now_ms) {
  return std::visit([&](const auto& x) { return run(x, now_ms); }, request);
}

item_reply memory_items::run(const read_request& request, std::uint64_t now_ms) const {
  item_reply out;
  for (const auto shard : request.shards)
    if (const auto found = positions.find(shard); found != positions.end())
      out.positions.insert(*found);
  for (const auto& [shard, key] : request.keys) {
    const auto found = items.find(key);
    out.values.push_back(found != items.end() ? found->second.value : shared_bytes{});
  }
  for (const auto& [shard, query] : request.rows)
    out.rows.push_back(read_rows(query));
  for (const auto& [shard, query] : request.due)
    out.due.push_back(list_due(shard, query));
  if (request.listing)
    out.listing = list(*request.listing, now_ms);
  return out;
}

item_page memory_items::list(const list_query& query, std::uint64_t now_ms) const {
  const item_key first{query.kind, query.entity};
  item_page out;
  std::size_t bytes = 0;
  for (auto next = query.after && *query.after >= first ? items.upper_bound(*query.after)
                                                        : items.lower_bound(first);
       next != items.end() && !out.has_more; ++next) {
    const auto& [key, item] = *next;
    if (key.kind != query.kind
        || (query.shard ? key.entity != query.entity : !key.entity.starts_with(query.entity)))
      break;
    out.items.push_back(
      {key, item.value,
       key.kind == item_kind::reply ? item.due_ms - std::min(item.due_ms, now_ms) : 0});
    bytes += item.value.size();
    out.has_more = out.items.size() == query.limit || bytes >= page_bytes;
  }
  return out;
}

row_page memory_items::read_rows(const row_query& query) const {
  row_page out;
  std::size_t bytes = 0;
  for (auto next = items.lower_bound({item_kind::row, query.entity, query.first_name});
       next != items.end() && in_range({query.entity}, next->first) && !out.has_more; ++next) {
    out.rows.emplace_back(next->first.name, next->second.value);
    bytes += next->second.value.size();
    out.has_more = out.rows.size() == query.limit || bytes >= query.bytes_target;
  }
  return out;
}

due_page memory_items::list_due(std::uint32_t shard, const due_query& query) const {
  std::map<std::string, due_entity> by_cursor;
  for (auto next = items.lower_bound({item_kind::reminders});
       next != items.end() && next->first.kind == item_kind::reminders; ++next)
    if (const auto& [key, item] = *next; item.shard == shard && item.due_ms <= query.until_ms) {
      std::string cursor;
      base::append_big_endian(cursor, item.due_ms, 8);
      by_cursor[cursor + key.entity] = {item.due_ms, key.entity};
    }
  due_page out;
  for (auto next = by_cursor.upper_bound(query.cursor);
       next != by_cursor.end() && out.entities.size() < query.limit; ++next) {
    out.entities.push_back(next->second);
    out.cursor = next->first;
  }
  return out;
}

item_reply memory_items::run(const check_request& request, std::uint64_t now_ms) {
  auto out = run(read_request{request.shards}, now_ms);
  for (const auto shard : request.shards)
    out.replication[shard] = {};
  if (request.records_use)
    used_ms = now_ms;
  if (request.expired_replies_max == 0)
    return out;
  std::map<std::uint32_t, std::uint64_t> deleted; // By shard.
  for (auto next = items.lower_bound({item_kind::reply}); next != items.end();) {
    const auto current = next++;
    const auto shard = current->second.shard;
    if (!request.shards.contains(shard) || current->second.due_ms > now_ms
        || deleted[shard] == request.expired_replies_max)
      continue;
    items.erase(current);
    out.has_expired_replies |= ++deleted[shard] == request.expired_replies_max;
  }
  return out;
}

item_reply memory_items::run(const apply_request& request, std::uint64_t now_ms) {
  for (const auto& [shard, move] : request.moves)
    if (const auto found = positions.find(shard);
        found == positions.end()
        || found->second
             != stored_position{move.from, request.former_cluster.value_or(request.cluster)})
      return {};
  item_reply out;
  for (const auto& [shard, move] : request.moves) {
    out.applied.insert(shard);
    positions[shard] = {move.to, request.cluster};
    if (request.clears == clearing::items_and_positions)
      positions.erase(shard);
  }
  if (request.clears != clearing::nothing)
    std::erase_if(items, [&](const auto& x) { return request.moves.contains(x.second.shard); });
  for (const auto& [shard, rows] : request.erased)
    erase_rows(items, rows);
  for (const auto& write : request.writes) {
    if (write.value.empty()) {
      items.erase(write.key);
      continue;
    }
    auto& stored = items[write.key] = write;
    if (write.delay_ms != no_time)
      stored.due_ms = std::min(write.due_ms, now_ms + write.delay_ms);
  }
  return out;
}

item_reply memory_items::run(const bind_request& request, std::uint64_t) {
  for (const auto shard : request.shards)
    positions.emplace(shard, request.origin);
  return {};
}

item_reply memory_items::run(const summary_request& request, std::uint64_t now_ms) const {
  item_summary out{
    !items.empty(), {}, used_ms ? now_ms - std::min(now_ms, *used_ms) : no_time, is_copy};
  if (request.counts_items)
    for (const auto& [key, item] : items)
      out.totals[key.kind].add(item.value);
  return {.summary = std::move(out)};
}

} // namespace quorate::durable::sql
