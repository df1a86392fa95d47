// Applies journal records to the table of the items.
#include "platform/postgres/items.hpp"
#include "platform/postgres/sql_fragments.hpp"
#include "platform/postgres/tolerant_transaction.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#define QUORATE_MOVED_TEXT "quorate: a shard's position has moved"

namespace quorate::postgres {

namespace {

using durable::sql::item_write;
using write_list = std::vector<const item_write*>;

/// The proposed row has the preceding position, and carries the next one in two unused columns. Any
/// other outcome than an update fails the cast, which aborts the transaction.
constexpr const char* move_positions_sql = R"(
WITH moved AS (
  INSERT INTO quorate_items AS t (entity_set, kind, id, item, shard, version, bytes, revision, long_id)
  SELECT $1, 'p', int2send(shard::smallint), '', m.*
  FROM (SELECT unnest($2), unnest($3), unnest($4), unnest($5), unnest($6))
    AS m (shard, version, bytes, next_version, next_bytes)
  ON CONFLICT (entity_set, kind, id, item, shard, version) DO UPDATE
  SET version = excluded.revision, bytes = excluded.long_id WHERE t.bytes = excluded.bytes
  RETURNING long_id IS NULL AS is_updated)
SELECT (CASE WHEN count(*) = cardinality($2) THEN '1' ELSE $$)" QUORATE_MOVED_TEXT R"($$ END)::int
FROM moved WHERE is_updated)";

constexpr const char* erase_items_sql = R"(
DELETE FROM quorate_items WHERE entity_set = $1 AND kind = $2::"char" AND shard = $3 AND item >= $5 AND item < $6
  AND id = (SELECT )" QUORATE_ID_SQL " FROM (VALUES ($4)) AS wanted (k))";

/// The versions are revisions, so that a recreated item is above its dead rows. `unnest` in FROM
/// would copy each array into a temporary table.
constexpr const char* put_items_sql = R"(
INSERT INTO quorate_items AS t (entity_set, kind, id, item, shard, version, bytes, due_ms, long_id, revision, written_at,
                                key, table_name, row_key, type, value)
SELECT $1, w.kind::"char", )" QUORATE_ID_SQL ", " QUORATE_ITEM_SQL R"(, w.shard,
       coalesce((SELECT version FROM quorate_items
                 WHERE entity_set = $1 AND kind = w.kind::"char" AND shard = w.shard
                   AND id = )" QUORATE_ID_SQL " AND item = " QUORATE_ITEM_SQL R"(
                 ORDER BY version DESC LIMIT 1), w.revision),
       bytes, least(due_ms, delay_ms + )" QUORATE_NOW_MS_SQL
                                      R"(), CASE WHEN length(k) > 512 THEN k END, revision, now(),
       key, table_name, row_key::jsonb, type, json::jsonb
FROM (SELECT unnest($2), unnest($3), unnest($4), unnest($5), unnest($6), unnest($7), unnest($8), unnest($9),
             unnest($10), unnest($11), unnest($12), unnest($13), unnest($14))
  AS w (kind, shard, k, n, bytes, revision, due_ms, delay_ms, key, table_name, row_key, type, json)
ON CONFLICT (entity_set, kind, id, item, shard, version) DO UPDATE
SET bytes = excluded.bytes, due_ms = excluded.due_ms, revision = excluded.revision, written_at = excluded.written_at,
    row_key = excluded.row_key, type = excluded.type, value = excluded.value,
    version = CASE WHEN random() < 0.25 THEN excluded.revision ELSE t.version END)";

template <class Rows, class Field>
parameter column_of(sql_type type, const Rows& rows, Field field) {
  array_builder out{type};
  for (const auto& row : rows)
    out.add(field(row));
  return out.build();
}

parameter time_column(const write_list& writes, std::uint64_t item_write::*field) {
  constexpr std::uint64_t time_ms_max = std::uint64_t{1} << 62;
  array_builder out{sql_bigint};
  for (const auto* write : writes)
    if (write->*field == durable::sql::no_time)
      out.add(std::string_view{});
    else
      out.add(std::min(write->*field, time_ms_max));
  return out.build();
}

statement put_items(const std::string& set, const write_list& writes, bool has_json = true) {
  using view = std::string_view;
  const auto column = [&writes](sql_type type, auto field) {
    return column_of(type, writes, [&field](const auto* x) { return std::invoke(field, *x); });
  };
  return {
    put_items_sql,
    {text(set), column(sql_text, [](const auto& x) { return kind_letter(x.key.kind); }),
     column(sql_bigint, &item_write::shard),
     column(sql_bytea, [](const auto& x) { return view{x.key.entity}; }),
     column(sql_bytea, [](const auto& x) { return view{x.key.name}; }),
     column(sql_bytea, [](const auto& x) { return x.value.view(); }),
     column(sql_bigint, [](const auto& x) { return x.committed.value; }),
     time_column(writes, &item_write::due_ms), time_column(writes, &item_write::delay_ms),
     column(sql_text, [](const auto& x) { return text_or_null(x.key.entity); }),
     column(sql_text, [](const auto& x) { return text_or_null(x.table); }),
     column(sql_text, [=](const auto& x) { return has_json ? view{x.row_key_json} : view{}; }),
     column(sql_text, [](const auto& x) { return text_or_null(x.type); }),
     column(sql_text, [=](const auto& x) { return has_json ? view{x.json} : view{}; })},
    "quorate_put"};
}

statement move_positions(const std::string& set, const durable::sql::apply_request& request) {
  statement out{
    move_positions_sql,
    {text(set), column_of(sql_bigint, request.moves, [](const auto& x) { return x.first; })},
    "quorate_move"};
  for (const auto side : {&durable::sql::position_move::from, &durable::sql::position_move::to}) {
    constexpr std::uint64_t bytes_per_version = 2'048; // About four small records.
    out.parameters.push_back(column_of(sql_bigint, request.moves, [side](const auto& x) {
      return (x.second.*side).offset / bytes_per_version;
    }));
    out.parameters.push_back(column_of(sql_bytea, request.moves, [&](const auto& x) {
      return encode_position({x.second.*side, request.cluster});
    }));
  }
  return out;
}

/// Deletes the entity's items from `first` up to the name `end`, or to the last if that is empty.
statement erase_items(const std::string& set, std::uint32_t shard,
                      const durable::sql::item_key& first, const std::string& end) {
  constexpr std::size_t beyond_longest_name = 2'000;
  return {erase_items_sql,
          {text(set), text(kind_letter(first.kind)), number(shard), bytes(first.entity),
           bytes(first.name), bytes(end.empty() ? std::string(beyond_longest_name, '\xff') : end)},
          "quorate_erase"};
}

std::vector<statement> move_and_erase(const std::string& set,
                                      const durable::sql::apply_request& request) {
  std::vector out{move_positions(set, request)};
  for (const auto& [shard, rows] : request.erased)
    out.push_back(erase_items(
      set, shard, {durable::sql::item_kind::row, rows.entity, rows.names.from}, rows.names.to));
  for (const auto& write : request.writes)
    if (write.value.empty())
      out.push_back(erase_items(set, write.shard, write.key, write.key.name + '\0'));
  return out;
}

/// Finds the refused items by bisection, and stores those without their JSON.
result<durable::sql::item_reply> apply_with_refusals(connection& link, const std::string& set,
                                                     const durable::sql::apply_request& request,
                                                     const write_list& writes) {
  durable::sql::item_reply out{.is_applied = true};
  write_list refused;
  tolerant_transaction transaction{link, move_and_erase(set, request)};
  transaction.bisect(
    writes, [&](const write_list& part) { return std::vector{put_items(set, part)}; },
    [&](const item_write* write, const std::string& message) {
      refused.push_back(write);
      out.refusals[write->key.entity] = message;
    });
  if (const auto committed = transaction.commit({put_items(set, refused, false)}); !committed)
    return committed.error();
  return out;
}

} // namespace

result<durable::sql::item_reply> run_items(connection& link, const std::string& set,
                                           const durable::sql::apply_request& request) {
  write_list writes;
  for (const auto& write : request.writes)
    if (!write.value.empty())
      writes.push_back(&write);
  auto statements = move_and_erase(set, request);
  statements.push_back(put_items(set, writes));
  const auto applied = link.run(std::move(statements));
  if (applied)
    return durable::sql::item_reply{.is_applied = true};
  if (applied.error().code != errc::invalid_argument)
    return applied.error();
  if (applied.error().message.contains(QUORATE_MOVED_TEXT))
    return durable::sql::item_reply{};
  return apply_with_refusals(link, set, request, writes);
}

} // namespace quorate::postgres
