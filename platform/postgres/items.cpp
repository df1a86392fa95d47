// The table of the items, and the statements that read it. item_writes.cpp applies records.
#include "platform/postgres/items.hpp"

#include "platform/postgres/sql_fragments.hpp"
#include "runtime/base/big_endian.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace quorate::postgres {

namespace {

constexpr std::size_t position_bytes = 32;

constexpr const char* lock_items_sql = "SELECT pg_advisory_xact_lock(7402201047)";

// A set that exports its states may share the schema, and then owns the view `quorate_entities`.
constexpr const char* create_items_sql[]{
  R"(CREATE TABLE IF NOT EXISTS quorate_items (
       entity_set text COLLATE "C", kind "char", id bytea, item bytea, shard smallint, version bigint,
       bytes bytea NOT NULL, due_ms bigint, long_id bytea, revision bigint, written_at timestamptz,
       key text, table_name text, row_key jsonb, type text, value jsonb,
       PRIMARY KEY (entity_set, kind, id, item, shard, version)) WITH (fillfactor = 70))",
  R"(CREATE INDEX IF NOT EXISTS quorate_items_by_time
       ON quorate_items (entity_set, kind, shard, due_ms, id) WHERE due_ms IS NOT NULL)",
  R"(CREATE OR REPLACE VIEW quorate_rows AS
       SELECT entity_set, key, id, table_name, row_key, type, value FROM quorate_items WHERE kind = 'r')",
  R"(DO $$ BEGIN CREATE VIEW quorate_entities AS
       SELECT entity_set, key, id, type, revision, written_at AS exported_at, value AS state
       FROM quorate_items WHERE kind = 's';
     EXCEPTION WHEN duplicate_table THEN END $$)",
};

constexpr const char* bind_items_sql = R"(
INSERT INTO quorate_items (entity_set, kind, id, item, shard, version, bytes)
SELECT $1, 'p', int2send(shard::smallint), '', shard, 0, $3 FROM unnest($2) AS shard
WHERE NOT EXISTS (SELECT 1 FROM quorate_items WHERE entity_set = $1))";

/// A restore creates the primary key after the last row, so a position counts only with that key.
constexpr const char* positions_sql = R"(
SELECT wanted, (SELECT bytes FROM quorate_items
                WHERE entity_set = $1 AND kind = 'p' AND id = int2send(wanted::smallint) AND item = '' AND shard = wanted
                ORDER BY version DESC LIMIT 1)
FROM unnest($2) AS wanted
WHERE EXISTS (SELECT 1 FROM pg_index WHERE indrelid = 'quorate_items'::regclass AND indisprimary))";

constexpr const char* item_values_sql = R"(
SELECT (SELECT bytes FROM quorate_items t
        WHERE entity_set = $1 AND t.kind = wanted.kind::"char" AND t.shard = wanted.shard
          AND id = )" QUORATE_ID_SQL " AND item = " QUORATE_ITEM_SQL R"(
        ORDER BY version DESC LIMIT 1)
FROM unnest($2, $3, $4, $5) WITH ORDINALITY AS wanted (kind, shard, k, n, number) ORDER BY number)";

constexpr const char* row_page_sql = R"(
SELECT item, bytes FROM (
  SELECT item, bytes, sum(octet_length(bytes)) OVER (ORDER BY item ROWS UNBOUNDED PRECEDING) AS size
  FROM (SELECT item, bytes FROM quorate_items
        WHERE entity_set = $1 AND kind = 'r' AND shard = $2 AND item >= $4
          AND id = (SELECT )" QUORATE_ID_SQL R"( FROM (VALUES ($3)) AS wanted (k))
        ORDER BY item LIMIT $5) AS page) AS sized
WHERE size - octet_length(bytes) < $6 ORDER BY item)";

constexpr const char* due_page_sql = R"(
SELECT due_ms, id, coalesce(long_id, id) FROM quorate_items
WHERE entity_set = $1 AND kind = 'm' AND shard = $2 AND (due_ms, id) > ($3, $4) AND due_ms <= $5
ORDER BY due_ms, id LIMIT $6)";

/// The replies of one transaction expire together, so this may delete more than $3 of them.
constexpr const char* expire_replies_sql = R"(
WITH deleted AS (
  DELETE FROM quorate_items WHERE entity_set = $1 AND kind = 'y' AND shard = $2 AND due_ms <= least(
    (SELECT due_ms FROM quorate_items WHERE entity_set = $1 AND kind = 'y' AND shard = $2 AND due_ms IS NOT NULL
     ORDER BY due_ms OFFSET $3 - 1 LIMIT 1), )" QUORATE_NOW_MS_SQL R"()
  RETURNING 1)
SELECT count(*) >= $3 FROM deleted)";

/// A slot without `restart_lsn` has never been used, or the server has given up on it.
constexpr const char* replication_sql = R"(
SELECT (date_part('epoch', pg_postmaster_start_time()) * 1e6)::bigint, (pg_current_wal_flush_lsn() - '0/0')::bigint,
       slot_name::text, (restart_lsn - '0/0')::bigint
FROM (VALUES (1)) AS server LEFT JOIN (
  SELECT slot_name, restart_lsn FROM pg_replication_slots
  WHERE slot_type = 'physical' AND NOT temporary AND restart_lsn IS NOT NULL
  ORDER BY restart_lsn LIMIT 1) AS slowest ON true)";

statement select_positions(const std::string& set, const std::set<std::uint32_t>& shards) {
  return {positions_sql, {text(set), partition_array(shards)}, "quorate_positions"};
}

durable::sql::item_reply reply_with_positions(const row_set& rows) {
  durable::sql::item_reply out;
  for (int row = 0; row < rows.size(); ++row) {
    const auto stored = rows.bytes_at(row, 1);
    const auto field = [stored](std::size_t index) {
      return base::read_big_endian(stored.substr(8 * index, 8));
    };
    if (stored.size() == position_bytes)
      out.positions[static_cast<std::uint32_t>(rows.number_at(row, 0))] = {{field(0), field(1)},
                                                                           {field(2), field(3)}};
  }
  return out;
}

statement select_values(const std::string& set, const durable::sql::read_request& request) {
  array_builder kinds{sql_text};
  array_builder shards{sql_bigint};
  array_builder entities{sql_bytea};
  array_builder names{sql_bytea};
  for (const auto& [shard, key] : request.keys) {
    kinds.add(kind_letter(key.kind));
    shards.add(shard);
    entities.add(key.entity);
    names.add(key.name);
  }
  return {item_values_sql,
          {text(set), kinds.build(), shards.build(), entities.build(), names.build()},
          "quorate_values"};
}

durable::sql::row_page to_row_page(const row_set& rows, std::uint64_t limit) {
  durable::sql::row_page out;
  std::size_t size = 0;
  for (int row = 0; row < rows.size(); ++row)
    size += out.rows
              .emplace_back(rows.bytes_at(row, 0), shared_bytes::copy_of(rows.bytes_at(row, 1)))
              .second.size();
  out.has_more = out.rows.size() == limit || size >= durable::sql::row_page_bytes;
  return out;
}

/// The cursor is a due time of eight bytes, and an `id`.
durable::sql::due_page to_due_page(const row_set& rows) {
  durable::sql::due_page out;
  for (int row = 0; row < rows.size(); ++row)
    out.entities.push_back({rows.number_at(row, 0), std::string{rows.bytes_at(row, 2)}});
  if (const auto last = rows.size() - 1; last >= 0)
    out.cursor.append(rows.bytes_at(last, 0)).append(rows.bytes_at(last, 1));
  return out;
}

statement select_due(const std::string& set, std::uint32_t shard,
                     const durable::sql::due_query& query) {
  const auto time_size = std::min<std::size_t>(query.cursor.size(), 8);
  return {due_page_sql,
          {text(set), number(shard),
           number(base::read_big_endian(query.cursor.substr(0, time_size))),
           bytes(query.cursor.substr(time_size)), number(query.until_ms), number(query.limit)},
          "quorate_due"};
}

} // namespace

std::string encode_position(const durable::sql::stored_position& stored) {
  std::string out;
  for (const auto field :
       {stored.reached.offset, stored.reached.checksum, stored.cluster.high, stored.cluster.low})
    base::append_big_endian(out, field, 8);
  return out;
}

result<bool> has_items_table(connection& link) {
  const auto found = link.run({{"SELECT to_regclass('quorate_items') IS NOT NULL"}});
  return found ? result<bool>{found->front().number_at(0, 0) != 0} : found.error();
}

result<durable::sql::item_reply> run_items(connection& link, const std::string& set,
                                           const durable::sql::read_request& request) {
  std::vector statements{select_positions(set, request.shards)};
  if (!request.keys.empty())
    statements.push_back(select_values(set, request));
  for (const auto& [shard, query] : request.rows)
    statements.push_back({row_page_sql,
                          {text(set), number(shard), bytes(query.entity), bytes(query.first_name),
                           number(query.limit), number(durable::sql::row_page_bytes)},
                          "quorate_rows"});
  for (const auto& [shard, query] : request.due)
    statements.push_back(select_due(set, shard, query));
  const auto results = link.run(std::move(statements), work::snapshot);
  if (!results)
    return results.error();
  auto next = results->begin();
  auto out = reply_with_positions(*next++);
  if (!request.keys.empty()) {
    const auto& values = *next++;
    for (int row = 0; row < values.size(); ++row)
      out.values.push_back(shared_bytes::copy_of(values.bytes_at(row, 0)));
  }
  for (const auto& [shard, query] : request.rows)
    out.rows.push_back(to_row_page(*next++, query.limit));
  for (; next != results->end(); ++next)
    out.due.push_back(to_due_page(*next));
  return out;
}

result<durable::sql::item_reply> run_items(connection& link, const std::string& set,
                                           const durable::sql::check_request& request) {
  std::vector<statement> statements{select_positions(set, request.shards),
                                    {replication_sql, {}, "quorate_replication"}};
  if (request.expired_replies_max != 0)
    for (const auto shard : request.shards)
      statements.push_back({expire_replies_sql,
                            {text(set), number(shard), number(request.expired_replies_max)},
                            "quorate_expire"});
  const auto results = link.run(std::move(statements));
  if (!results)
    return results.error();
  auto out = reply_with_positions(results->front());
  const auto& server = results->at(1);
  out.replication = {server.number_at(0, 0), server.number_at(0, 1)};
  if (const auto slot = server.bytes_at(0, 2); !slot.empty())
    out.replication.slot = {std::string{slot}, server.number_at(0, 3)};
  out.has_expired_replies = std::ranges::any_of(
    *results | std::views::drop(2), [](const row_set& x) { return x.number_at(0, 0) != 0; });
  return out;
}

result<durable::sql::item_reply> run_items(connection& link, const std::string& set,
                                           const durable::sql::bind_request& request) {
  const auto has_table = has_items_table(link);
  if (!has_table)
    return has_table.error();
  std::vector<statement> statements{{lock_items_sql}};
  if (!*has_table)
    for (const auto* definition : create_items_sql)
      statements.push_back({definition});
  const auto shards = std::ranges::to<std::set>(std::views::iota(0U, request.shard_count));
  statements.push_back(
    {bind_items_sql, {text(set), partition_array(shards), bytes(encode_position(request.origin))}});
  if (const auto bound = link.run(std::move(statements)); !bound)
    return bound.error();
  return run_items(link, set, durable::sql::check_request{shards});
}

} // namespace quorate::postgres
