// Applies journal records to the table of the items.
#include "platform/postgres/items.hpp"
#include "platform/postgres/tolerant_transaction.hpp"
#include "runtime/base/text/utf8.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#define QUORATE_MOVED_TEXT "quorate: a shard's position has moved"

namespace quorate::postgres {

namespace {

using durable::sql::item_write;
using write_list = std::vector<const item_write*>;

// clang-format off
/// The proposed row has the preceding position, and carries the next one in two unused columns. Any
/// other outcome than an update fails the cast, which aborts the transaction.
constexpr const char* move_positions_sql = R"(
WITH moved AS (
  INSERT INTO quorate_items AS t (entity_set, kind, id, item, bucket, version, bytes, revision, long_id)
  SELECT $1, 'p', int2send(bucket::smallint), '', m.*
  FROM (SELECT unnest($2), unnest($3), unnest($4), unnest($5), unnest($6))
    AS m (bucket, version, bytes, next_version, next_bytes)
  ON CONFLICT (entity_set, kind, id, item, bucket, version) DO UPDATE
  SET version = excluded.revision, bytes = excluded.long_id WHERE t.bytes = excluded.bytes
  RETURNING long_id IS NULL AS is_updated)
SELECT (CASE WHEN count(*) = cardinality($2) THEN '1' ELSE $$)" QUORATE_MOVED_TEXT R"($$ END)::int
FROM moved WHERE is_updated)";

constexpr const char* bind_positions_sql = R"(
INSERT INTO quorate_items (entity_set, kind, id, item, bucket, version, bytes)
SELECT $1, 'p', int2send(wanted::smallint), '', wanted, $4, $5 FROM unnest($3) AS wanted
WHERE (SELECT 1 FROM quorate_items WHERE entity_set = $1 AND kind = 'p' AND id = int2send(wanted::smallint)
       AND bucket = coalesce($2, wanted) LIMIT 1) IS NULL
ON CONFLICT (entity_set, kind, id, item, bucket, version) DO NOTHING)";

constexpr const char* clear_shards_sql = R"(
DELETE FROM quorate_items WHERE entity_set = $1 AND bucket = ANY($2::smallint[]) AND (kind <> 'p' OR $3 = 1))";

constexpr const char* erase_item_sql = R"(
DELETE FROM quorate_items WHERE entity_set = $1 AND bucket = $2 AND id = )" QUORATE_ID_SQL("$3") R"(
  AND kind = $4::"char" AND item = )" QUORATE_ITEM_SQL("$5");

constexpr const char* erase_rows_sql = R"(
DELETE FROM quorate_items WHERE entity_set = $1 AND bucket = $2 AND id = )" QUORATE_ID_SQL("$3") R"(
  AND kind = 'r' AND item >= $4 AND item < $5)";

/// The versions are revisions, so that a recreated item is above its dead rows. `unnest` in FROM
/// would copy each array into a temporary table.
constexpr const char* put_items_sql = R"(
INSERT INTO quorate_items AS t (entity_set, kind, id, item, bucket, version, bytes, due_ms, long_id, long_item, revision,
                                written_at, key, table_name, row_key, type, value)
SELECT $1, w.kind::"char", )" QUORATE_ID_SQL("k") ", " QUORATE_ITEM_SQL("n") R"(, w.bucket,
       coalesce((SELECT version FROM quorate_items
                 WHERE entity_set = $1 AND kind = w.kind::"char" AND bucket = coalesce($2, w.bucket)
                   AND id = )" QUORATE_ID_SQL("k") " AND item = " QUORATE_ITEM_SQL("n") R"(
                 ORDER BY version DESC LIMIT 1), w.revision),
       bytes, least(due_ms, delay_ms + )" QUORATE_NOW_MS_SQL R"(), CASE WHEN length(k) > 512 THEN k END,
       CASE WHEN length(n) > 1800 THEN n END, revision, now(), key, table_name, row_key::jsonb, type, json::jsonb
FROM (SELECT unnest($3), unnest($4), unnest($5), unnest($6), unnest($7), unnest($8), unnest($9), unnest($10),
             unnest($11), unnest($12), unnest($13), unnest($14), unnest($15))
  AS w (kind, bucket, k, n, bytes, revision, due_ms, delay_ms, key, table_name, row_key, type, json)
ON CONFLICT (entity_set, kind, id, item, bucket, version) DO UPDATE
SET bytes = excluded.bytes, due_ms = excluded.due_ms, revision = excluded.revision, written_at = excluded.written_at,
    row_key = excluded.row_key, type = excluded.type, value = excluded.value,
    version = CASE WHEN hashint8(excluded.revision) & 3 = 0 THEN excluded.revision ELSE t.version END)";
// clang-format on

/// Returns an empty value, for NULL, unless a column of the type `text` can hold the value.
std::string_view text_or_null(std::string_view value) {
  return base::is_utf8(value) && !value.contains('\0') ? value : std::string_view{};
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

statement put_statement(const std::string& set, parameter bucket, const write_list& writes,
                        bool has_json) {
  using view = std::string_view;
  const auto column = [&writes](sql_type type, auto field) {
    return column_of(type, writes, [&field](const auto* x) { return field(*x); });
  };
  return {
    put_items_sql,
    {text(set), std::move(bucket),
     column(sql_text, [](const auto& x) { return kind_letter(x.key.kind); }),
     column(sql_bigint, [](const auto& x) { return bucket_of(x.shard); }),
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

std::vector<statement> put_items(const item_table& table, const write_list& writes,
                                 bool has_json = true) {
  std::vector<statement> out;
  table.for_each_statement(
    writes, [](const item_write* x) { return x->shard; },
    [&](parameter bucket, const write_list& part) {
      out.push_back(put_statement(table.set, std::move(bucket), part, has_json));
    });
  return out;
}

parameter buckets_of(const durable::sql::apply_request& request) {
  return column_of(sql_bigint, request.moves | std::views::keys, bucket_of);
}

statement move_positions(const std::string& set, const durable::sql::apply_request& request) {
  using durable::sql::position_move;
  statement out{move_positions_sql, {text(set), buckets_of(request)}, "quorate_move"};
  for (const auto& [side, cluster] :
       {std::pair{&position_move::from, request.former_cluster.value_or(request.cluster)},
        std::pair{&position_move::to, request.cluster}}) {
    out.parameters.push_back(column_of(sql_bigint, request.moves, [&](const auto& x) {
      return (x.second.*side).offset / bytes_per_version;
    }));
    out.parameters.push_back(column_of(sql_bytea, request.moves, [&](const auto& x) {
      return encode_position({x.second.*side, cluster});
    }));
  }
  return out;
}

std::vector<statement> move_and_erase(const std::string& set,
                                      const durable::sql::apply_request& request) {
  using durable::sql::clearing;
  constexpr std::size_t beyond_longest_name = 2'000;
  std::vector out{move_positions(set, request)};
  if (request.clears != clearing::nothing)
    out.push_back({clear_shards_sql,
                   {text(set), buckets_of(request),
                    number(request.clears == clearing::items_and_positions ? 1 : 0)}});
  for (const auto& [shard, rows] : request.erased)
    out.push_back(
      {erase_rows_sql,
       {text(set), number(bucket_of(shard)), bytes(rows.entity), bytes(rows.names.from),
        bytes(rows.names.to.empty() ? std::string(beyond_longest_name, '\xff') : rows.names.to)},
       "quorate_erase_rows"});
  for (const auto& write : request.writes)
    if (write.value.empty())
      out.push_back({erase_item_sql,
                     {text(set), number(bucket_of(write.shard)), bytes(write.key.entity),
                      text(kind_letter(write.key.kind)), bytes(write.key.name)},
                     "quorate_erase"});
  return out;
}

/// Finds the refused items by bisection, and stores those without their JSON.
result<void> apply_with_refusals(const item_table& table,
                                 const durable::sql::apply_request& request,
                                 const write_list& writes, durable::sql::item_reply& out) {
  write_list refused;
  tolerant_transaction transaction{table.link, move_and_erase(table.set, request)};
  transaction.bisect(
    writes, [&](const write_list& part) { return put_items(table, part); },
    [&](const item_write* write, const std::string& message) {
      refused.push_back(write);
      out.refusals[write->key.entity] = message;
    });
  const auto committed = transaction.commit(put_items(table, refused, false));
  return committed ? result<void>{} : committed.error();
}

} // namespace

result<durable::sql::item_reply> run_items(const item_table& table,
                                           const durable::sql::apply_request& request) {
  write_list writes;
  for (const auto& write : request.writes)
    if (!write.value.empty())
      writes.push_back(&write);
  auto statements = move_and_erase(table.set, request);
  std::ranges::move(put_items(table, writes), std::back_inserter(statements));
  const auto applied = table.run(std::move(statements),
                                 request.clears != durable::sql::clearing::nothing ? work::scan
                                                                                   : work::lookup);
  durable::sql::item_reply out;
  if (!applied && applied.error().code != errc::invalid_argument)
    return applied.error();
  if (!applied && applied.error().message.contains(QUORATE_MOVED_TEXT))
    return out;
  if (const auto stored = applied ? result<void>{}
                                  : apply_with_refusals(table, request, writes, out);
      !stored)
    return stored.error();
  out.applied = std::ranges::to<std::set>(request.moves | std::views::keys);
  return out;
}

result<durable::sql::item_reply> run_items(const item_table& table,
                                           const durable::sql::bind_request& request) {
  std::vector<statement> statements;
  table.for_each_statement(
    std::ranges::to<std::vector>(request.shards), std::identity{},
    [&](parameter bucket, const auto& part) {
      statements.push_back(
        {bind_positions_sql,
         {text(table.set), std::move(bucket), column_of(sql_bigint, part, bucket_of),
          number(request.origin.reached.offset / bytes_per_version),
          bytes(encode_position(request.origin))}});
    });
  const auto bound = statements.empty() ? std::vector<row_set>{} : table.run(std::move(statements));
  return bound ? result<durable::sql::item_reply>{durable::sql::item_reply{}} : bound.error();
}

} // namespace quorate::postgres
