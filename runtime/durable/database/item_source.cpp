#include "runtime/durable/database/item_source.hpp"

#include "runtime/durable/database/row_value.hpp"
#include "runtime/durable/sql/context.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

item_source::item_source(const set_access& access, const former::conversion_plan& plan,
                         revision read_at)
  : access_(access),
    plan_(plan),
    read_at_(read_at) {
  clock_.set(access.now());
}

result<std::vector<sql::item_write>> item_source::read_page(source_cursor& cursor,
                                                            sql::item_totals& totals) {
  page_.clear();
  auto next = cursor.stage < sql::item_folders.size()
                ? read_folder(sql::item_folders.at(cursor.stage), cursor.next, totals)
                : read_tables(cursor.next, totals);
  if (!next)
    return next.error();
  cursor = {cursor.stage + (next->empty() ? 1 : 0), std::move(*next)};
  return std::move(page_);
}

void item_source::add(sql::item_value item, revision committed, sql::item_totals& totals) {
  totals[item.key.kind].add(item.value);
  const auto shard = shard_of(item.key.entity, sql::set_shard_count);
  page_.push_back(sql::to_write(clock_, {shard, std::move(item)}, committed));
}

// -- the store ------------------------------------------------------------------------------------

/// Omits the tombstones, and the rows that the removal of their entity has left.
result<std::string> item_source::read_folder(folder kind, const std::string& cursor,
                                             sql::item_totals& totals) {
  auto query = txns::key_value_query(range_of(access_.keys, kind, {}));
  query.keys.from = std::max(query.keys.from, cursor);
  query.limit = 1'000;
  const auto page = access_.read_range(std::move(query));
  if (!page)
    return page.error();
  const auto& records = page->range.records;
  std::set<std::string> row_owners;
  for (const auto& record : records)
    if (auto entity = kind == folder::rows ? access_.keys.entity_of(kind, record.key)
                                           : std::nullopt)
      row_owners.insert(std::move(*entity));
  auto owners = read_entity_records(row_owners);
  if (!owners)
    return owners.error();
  std::erase_if(row_owners, [&](const std::string& entity) {
    const auto stored = read_entity_record((*owners)[entity].view());
    return stored && !stored->rows.has_rows;
  });
  for (const auto& record : records) {
    auto key = sql::item_of(access_.keys, record.key);
    if (!key || record.value.empty()
        || (kind == folder::state && record.value.view() == former::tombstone)
        || (kind == folder::rows && !row_owners.contains(key->entity)))
      continue;
    const auto retention_ms = kind == folder::reply ? retention_of(record.lease) : std::uint64_t{0};
    if (!retention_ms)
      return retention_ms.error();
    add({std::move(*key), record.value, *retention_ms}, record.mod_revision, totals);
  }
  return page->range.has_more && !records.empty() ? records.back().key + '\0' : std::string{};
}

/// A reply gets the whole TTL of its lease again.
result<std::uint64_t> item_source::retention_of(lease_id lease) {
  if (const auto known = retentions_.find(lease); known != retentions_.end() || !lease)
    return lease ? known->second : 0;
  const auto reply = access_.io.store({kv::store_request{kv::lease_request{lease}}});
  const auto* found = sharding::reply_in<kv::lease_reply>(reply);
  if (found == nullptr)
    return sharding::failure_of(reply);
  return retentions_[lease] = found->leases.empty() ? 0 : found->leases.front().ttl_ms;
}

/// If the values are too large for one reply, each of them is read by itself.
result<std::map<std::string, shared_bytes>> item_source::read_entity_records(
  const std::set<std::string>& entities) const {
  std::vector<kv::txn_step> queries;
  queries.reserve(entities.size());
  for (const auto& entity : entities)
    queries.emplace_back(txns::key_value_query(range_of(access_.keys, folder::reminders, entity)));
  auto found = queries.empty() ? std::vector<kv::record>{} : access_.read_records(queries);
  if (!found) {
    found = std::vector<kv::record>{};
    for (const auto& query : queries) {
      const auto single = access_.read_records({query});
      if (!single)
        return single.error();
      found->append_range(*single);
    }
  }
  std::map<std::string, shared_bytes> out;
  for (const auto& record : *found)
    out[access_.keys.entity_of(folder::reminders, record.key).value_or("")] = record.value;
  return out;
}

// -- the tables -----------------------------------------------------------------------------------

/// A state or a tombstone in the store is newer than its row.
result<std::string> item_source::read_tables(const std::string& cursor, sql::item_totals& totals) {
  if (plan_.partitions.empty())
    return std::string{};
  auto page = access_.io.database.read_former_tables(access_.set,
                                                     former::page_request{plan_.as_of, cursor});
  if (!page)
    return page.error();
  std::erase_if(page->rows, [this](const former::state_row& x) {
    return x.value.empty() || !plan_.partitions.contains(shard_of(x.key, sql::set_shard_count));
  });
  std::set<std::string> evicted;
  std::vector<kv::txn_step> queries;
  for (const auto& row : page->rows) {
    evicted.insert(row.key);
    queries.emplace_back(txns::keys_only_query(range_of(access_.keys, folder::state, row.key)));
  }
  const auto resident = queries.empty() ? std::vector<kv::record>{} : access_.read_records(queries);
  if (!resident)
    return resident.error();
  for (const auto& record : *resident)
    evicted.erase(access_.keys.entity_of(folder::state, record.key).value_or(""));
  auto records = read_entity_records(evicted);
  if (!records)
    return records.error();
  for (const auto& row : page->rows)
    if (const auto added = evicted.contains(row.key) ? add_evicted(row, (*records)[row.key], totals)
                                                     : result<void>{};
        !added)
      return make_error(added.error().code, "The entity '" + kv::escape_name(row.key)
                                              + "' can't be converted: " + added.error().message);
  return std::move(page->cursor);
}

result<void> item_source::add_evicted(const former::state_row& row,
                                      const shared_bytes& stored_record, sql::item_totals& totals) {
  const auto value = former::read_row_value(row.value);
  if (!value)
    return value.error();
  add({{sql::item_kind::state, row.key}, value->state}, read_at_, totals);
  if (!value->record || value->record->reminders.empty())
    return {};
  auto record = read_entity_record(stored_record.view());
  if (!record || !former::add_evicted_reminders(*value, *record))
    return record ? result<void>{} : record.error();
  add({{sql::item_kind::reminders, row.key}, write_entity_record(record->reminders, record->rows)},
      read_at_, totals);
  if (auto& total = totals[sql::item_kind::reminders]; !stored_record.empty())
    total = {total.count - 1, total.bytes - stored_record.size()};
  return {};
}

} // namespace quorate::durable
