// The statements that read the table of the items. item_writes.cpp applies records.
#include "platform/postgres/items.hpp"
#include "runtime/base/big_endian.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace quorate::postgres {

namespace {

using namespace durable::sql;

constexpr std::size_t position_bytes = 32;

// clang-format off
#define QUORATE_POSITIONS_SQL \
  "SELECT wanted, (SELECT bytes FROM quorate_items WHERE entity_set = $1 AND kind = 'p' AND id = int2send(wanted::smallint) " \
  "                AND item = '' AND bucket = coalesce($2, wanted) ORDER BY version DESC LIMIT 1) FROM unnest($3) AS wanted"
/// A restore creates the primary key after the last row, so a position counts only with that key.
#define QUORATE_HAS_KEY_SQL "EXISTS (SELECT 1 FROM pg_index WHERE indrelid = 'quorate_items'::regclass AND indisprimary)"

constexpr const char* item_values_sql = R"(
SELECT number, (SELECT bytes FROM quorate_items t
                WHERE entity_set = $1 AND t.kind = w.kind::"char" AND t.bucket = coalesce($2, w.bucket)
                  AND id = )" QUORATE_ID_SQL("k") " AND item = " QUORATE_ITEM_SQL("n") R"(
                ORDER BY version DESC LIMIT 1)
FROM (SELECT unnest($3), unnest($4), unnest($5), unnest($6), unnest($7)) AS w (number, kind, bucket, k, n))";

constexpr const char* row_page_sql = R"(
SELECT item, bytes FROM (
  SELECT item, bytes, sum(octet_length(bytes)) OVER (ORDER BY item ROWS UNBOUNDED PRECEDING) AS size
  FROM (SELECT item, bytes FROM quorate_items
        WHERE entity_set = $1 AND kind = 'r' AND bucket = $2 AND item >= $4 AND id = )" QUORATE_ID_SQL("$3") R"(
        ORDER BY item LIMIT $5) AS page) AS sized
WHERE size - octet_length(bytes) < $6 ORDER BY item)";

constexpr const char* due_page_sql = R"(
SELECT due_ms, id, coalesce(long_id, id) FROM quorate_items
WHERE entity_set = $1 AND kind = 'm' AND bucket = $2 AND (due_ms, id) > ($3, $4) AND due_ms <= $5
ORDER BY due_ms, id LIMIT $6)";

#define QUORATE_LISTING_SQL(condition) \
  "SELECT k, n, bytes, greatest(0, due_ms - " QUORATE_NOW_MS_SQL ") FROM ( " \
  "  SELECT *, sum(octet_length(bytes)) OVER (ORDER BY id, item ROWS UNBOUNDED PRECEDING) AS size " \
  "  FROM (SELECT id, item, coalesce(long_id, id) AS k, coalesce(long_item, item) AS n, bytes, due_ms FROM quorate_items " \
  "        WHERE entity_set = $1 AND kind = $3::\"char\" AND " condition " ORDER BY id, item LIMIT $4) AS page) AS sized " \
  "WHERE size - octet_length(bytes) < $5 ORDER BY id, item"

/// $6 is the key. The page starts after the item $7, or with the first item if $8 is 0.
constexpr const char* entity_listing_sql = QUORATE_LISTING_SQL(
  "bucket = $2 AND id = " QUORATE_ID_SQL("$6") " AND item >= " QUORATE_ITEM_SQL("$7") " || substr('\\x00'::bytea, 1, $8::int)");

/// $2 is the prefix. The page starts at the entity $6, and there like the page above. The index can't
/// end a scan by the second of two bounds of a column, so the start is a single comparison.
constexpr const char* prefix_listing_sql = QUORATE_LISTING_SQL(
  "(id, item) >= (" QUORATE_ID_SQL("$6") ", " QUORATE_ITEM_SQL("$7") " || substr('\\x00'::bytea, 1, $8::int)) "
  "AND id < substr($2, 1, 512) || decode(repeat('ff', 545), 'hex')");

/// The replies of one transaction expire together, so this may delete more than $3 of them.
constexpr const char* expire_replies_sql = R"(
WITH deleted AS (
  DELETE FROM quorate_items WHERE entity_set = $1 AND kind = 'y' AND bucket = $2 AND due_ms <= least(
    (SELECT due_ms FROM quorate_items WHERE entity_set = $1 AND kind = 'y' AND bucket = $2 AND due_ms IS NOT NULL
     ORDER BY due_ms OFFSET $3 - 1 LIMIT 1), )" QUORATE_NOW_MS_SQL R"()
  RETURNING 1)
SELECT count(*) >= $3 FROM deleted)";

/// The first subquery takes the statement to the bucket's server. A slot without `restart_lsn` has
/// never been used, or the server has given up on it.
constexpr const char* replication_sql = R"(
SELECT (date_part('epoch', pg_postmaster_start_time()) * 1e6)::bigint, (pg_current_wal_flush_lsn() - '0/0')::bigint,
       slot_name::text, (restart_lsn - '0/0')::bigint,
       current_setting('synchronous_commit') <> 'off' AND )" QUORATE_HAS_FSYNC_SQL R"(
FROM (SELECT count(*) FROM quorate_items WHERE entity_set = '' AND bucket = $1) AS server LEFT JOIN (
  SELECT slot_name, restart_lsn FROM pg_get_replication_slots()
  WHERE slot_type = 'physical' AND NOT temporary AND restart_lsn IS NOT NULL
  ORDER BY restart_lsn LIMIT 1) AS slowest ON true)";

constexpr const char* subscription_sql = R"(
SELECT 1 FROM pg_subscription_rel WHERE coalesce(pg_partition_root(srrelid), srrelid) = 'quorate_items'::regclass)";

constexpr const char* record_use_sql = R"(
UPDATE quorate_items SET written_at = now()
WHERE entity_set = $1 AND kind = 'p' AND id = int2send($2::smallint) AND item = '' AND bucket = $2 AND version = (
  SELECT version FROM quorate_items
  WHERE entity_set = $1 AND kind = 'p' AND id = int2send($2::smallint) AND item = '' AND bucket = $2
  ORDER BY version DESC LIMIT 1))";

/// Neither a URL nor a dump of the tables can carry this comment.
constexpr const char* is_copy_sql = R"(
SELECT 1 FROM pg_database WHERE datname = current_database() AND shobj_description(oid, 'pg_database') = 'quorate copy')";

constexpr const char* missing_privilege_sql = R"(
SELECT CASE
  WHEN items IS NOT NULL THEN (SELECT string_agg(name, ', ') || ' on quorate_items'
                               FROM unnest('{INSERT,UPDATE,DELETE}'::text[]) AS name WHERE NOT has_table_privilege(items, name))
  WHEN NOT has_schema_privilege(current_schema(), 'CREATE') THEN 'CREATE on the schema'
  WHEN NOT (SELECT pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = to_regclass('quorate_entities'))
    THEN 'the ownership of the view quorate_entities' END
FROM to_regclass('quorate_items') AS items)";

constexpr const char* last_use_sql = R"(
SELECT greatest(0, date_part('epoch', now() - written_at) * 1000)::bigint FROM quorate_items
WHERE entity_set = $1 AND kind = 'p' AND written_at IS NOT NULL ORDER BY written_at DESC LIMIT 1)";

constexpr const char* first_item_sql = R"(
SELECT 1 FROM quorate_items WHERE entity_set = $1 AND kind = ANY('{m,r,s,y}') LIMIT 1)";

constexpr const char* totals_sql = R"(
SELECT kind::text, count(*), sum(octet_length(bytes))::bigint FROM quorate_items WHERE entity_set = $1 GROUP BY kind)";
// clang-format on

/// The statements of a transaction, and for each query what its rows add to the reply.
class read_plan {
public:
  using reader = std::function<void(const row_set&, item_reply&)>;

  void add(statement query, reader read) {
    statements_.push_back(std::move(query));
    if (read)
      readers_.push_back(std::move(read));
  }

  result<item_reply> run(const item_table& table, work kind, item_reply out = {}) && {
    const auto results = statements_.empty() ? std::vector<row_set>{}
                                             : table.run(std::move(statements_), kind);
    if (!results)
      return results.error();
    for (std::size_t index = 0; index < readers_.size(); ++index)
      readers_[index](results->at(index), out);
    return out;
  }

private:
  std::vector<statement> statements_;
  std::vector<reader> readers_;
};

void read_positions(const row_set& rows, item_reply& out) {
  for (int row = 0; row < rows.size(); ++row) {
    const auto stored = rows.bytes_at(row, 1);
    const auto field = [stored](std::size_t index) {
      return base::read_big_endian(stored.substr(8 * index, 8));
    };
    if (stored.size() == position_bytes)
      out.positions[static_cast<std::uint32_t>(rows.number_at(row, 0) / buckets_per_shard)] = {
        {field(0), field(1)}, {field(2), field(3)}};
  }
}

/// The positions come first, so no item is older than its shard's position.
read_plan plan_positions(const item_table& table, const std::set<std::uint32_t>& shards) {
  read_plan out;
  table.for_each_statement(
    std::ranges::to<std::vector>(shards), std::identity{}, [&](parameter bucket, const auto& part) {
      out.add({table.is_distributed ? QUORATE_POSITIONS_SQL
                                    : QUORATE_POSITIONS_SQL " WHERE " QUORATE_HAS_KEY_SQL,
               {text(table.set), std::move(bucket), column_of(sql_bigint, part, bucket_of)},
               table.is_distributed ? "quorate_position" : "quorate_positions"},
              read_positions);
    });
  if (table.is_distributed)
    out.add({"SELECT " QUORATE_HAS_KEY_SQL}, [](const row_set& rows, item_reply& reply) {
      if (rows.number_at(0, 0) == 0)
        reply.positions.clear();
    });
  return out;
}

void plan_values(const item_table& table, const std::vector<in_shard<item_key>>& keys,
                 read_plan& plan) {
  const auto numbers = std::ranges::to<std::vector>(std::views::iota(std::size_t{0}, keys.size()));
  table.for_each_statement(
    numbers, [&](auto x) { return keys[x].shard; },
    [&](parameter bucket, const auto& part) {
      plan.add(
        {item_values_sql,
         {text(table.set), std::move(bucket), column_of(sql_bigint, part, std::identity{}),
          column_of(sql_text, part, [&](auto x) { return kind_letter(keys[x].content.kind); }),
          column_of(sql_bigint, part, [&](auto x) { return bucket_of(keys[x].shard); }),
          column_of(sql_bytea, part,
                    [&](auto x) { return std::string_view{keys[x].content.entity}; }),
          column_of(sql_bytea, part,
                    [&](auto x) { return std::string_view{keys[x].content.name}; })},
         "quorate_values"},
        [](const row_set& rows, item_reply& out) {
          for (int row = 0; row < rows.size(); ++row)
            out.values.at(rows.number_at(row, 0)) = shared_bytes::copy_of(rows.bytes_at(row, 1));
        });
    });
}

void plan_rows(const item_table& table, std::uint32_t shard, const row_query& query,
               read_plan& plan) {
  plan.add({row_page_sql,
            {text(table.set), number(bucket_of(shard)), bytes(query.entity),
             bytes(query.first_name), number(query.limit), number(query.bytes_target)},
            "quorate_rows"},
           [&query](const row_set& rows, item_reply& out) {
             auto& page = out.rows.emplace_back();
             std::size_t size = 0;
             for (int row = 0; row < rows.size(); ++row)
               size += page.rows
                         .emplace_back(rows.bytes_at(row, 0),
                                       shared_bytes::copy_of(rows.bytes_at(row, 1)))
                         .second.size();
             page.has_more = page.rows.size() == query.limit || size >= query.bytes_target;
           });
}

/// The cursor is a due time of eight bytes, and an `id`.
void plan_due(const item_table& table, std::uint32_t shard, const due_query& query,
              read_plan& plan) {
  const auto time_size = std::min<std::size_t>(query.cursor.size(), 8);
  plan.add(
    {due_page_sql,
     {text(table.set), number(bucket_of(shard)),
      number(base::read_big_endian(query.cursor.substr(0, time_size))),
      bytes(query.cursor.substr(time_size)), number(query.until_ms), number(query.limit)},
     "quorate_due"},
    [](const row_set& rows, item_reply& out) {
      auto& page = out.due.emplace_back();
      for (int row = 0; row < rows.size(); ++row)
        page.entities.push_back({rows.number_at(row, 0), std::string{rows.bytes_at(row, 2)}});
      if (const auto last = rows.size() - 1; last >= 0)
        page.cursor.append(rows.bytes_at(last, 0)).append(rows.bytes_at(last, 1));
    });
}

void plan_listing(const item_table& table, const list_query& query, read_plan& plan) {
  constexpr std::size_t id_bytes_max = 512;
  const auto first = query.shard   ? query.entity
                     : query.after ? query.after->entity
                                   : query.entity.substr(0, id_bytes_max);
  plan.add(
    {query.shard ? entity_listing_sql : prefix_listing_sql,
     {text(table.set), query.shard ? number(bucket_of(*query.shard)) : bytes(query.entity),
      text(kind_letter(query.kind)), number(query.limit), number(page_bytes), bytes(first),
      bytes(query.after ? query.after->name : ""), number(query.after ? 1 : 0)}},
    [&query](const row_set& rows, item_reply& out) {
      std::size_t size = 0;
      for (int row = 0; row < rows.size(); ++row) {
        size += rows.bytes_at(row, 2).size();
        out.listing.items.push_back(
          {{query.kind, std::string{rows.bytes_at(row, 0)}, std::string{rows.bytes_at(row, 1)}},
           shared_bytes::copy_of(rows.bytes_at(row, 2)),
           query.kind == item_kind::reply ? rows.number_at(row, 3) : 0});
      }
      out.listing.has_more = out.listing.items.size() == query.limit || size >= page_bytes;
    });
}

void plan_replication(const std::vector<std::uint32_t>& shards, read_plan& plan) {
  plan.add({replication_sql, {number(bucket_of(shards.front()))}, "quorate_replication"},
           [shards](const row_set& server, item_reply& out) {
             replication_state state{server.number_at(0, 0), server.number_at(0, 1)};
             if (const auto slot = server.bytes_at(0, 2); !slot.empty())
               state.slot = {std::string{slot}, server.number_at(0, 3)};
             for (const auto shard : shards)
               if (server.number_at(0, 4) != 0)
                 out.replication[shard] = state;
           });
}

void read_totals(const row_set& rows, item_reply& out) {
  for (int row = 0; row < rows.size(); ++row)
    for (const auto kind : durable::sql::item_kinds)
      if (rows.bytes_at(row, 0) == kind_letter(kind))
        out.summary.totals[kind] = {rows.number_at(row, 1), rows.number_at(row, 2)};
}

read_plan plan_database_summary() {
  read_plan out;
  out.add({is_copy_sql},
          [](const row_set& rows, item_reply& reply) { reply.summary.is_copy = rows.size() != 0; });
  out.add({missing_privilege_sql}, [](const row_set& rows, item_reply& reply) {
    reply.summary.missing_privilege = rows.bytes_at(0, 0);
  });
  return out;
}

} // namespace

std::string encode_position(const stored_position& stored) {
  std::string out;
  for (const auto field :
       {stored.reached.offset, stored.reached.checksum, stored.cluster.high, stored.cluster.low})
    base::append_big_endian(out, field, 8);
  return out;
}

result<std::vector<row_set>> item_table::run(std::vector<statement> statements, work kind) const {
  if (!is_distributed)
    return link.run(std::move(statements), kind);
  statements.insert(statements.begin(), {"BEGIN"});
  statements.push_back({"COMMIT"});
  auto out = link.run(std::move(statements), kind);
  if (!out && out.error().code == errc::invalid_argument)
    if (const auto ended = link.resume({{"ROLLBACK"}}); !ended)
      return ended.error();
  return out;
}

result<item_reply> run_items(const item_table& table, const read_request& request) {
  auto plan = plan_positions(table, request.shards);
  plan_values(table, request.keys, plan);
  for (const auto& [shard, query] : request.rows)
    plan_rows(table, shard, query, plan);
  for (const auto& [shard, query] : request.due)
    plan_due(table, shard, query, plan);
  if (request.listing)
    plan_listing(table, *request.listing, plan);
  // An entity's state and rows must be of the same moment.
  const bool needs_snapshot = !request.keys.empty() && !request.rows.empty();
  return std::move(plan).run(table, needs_snapshot ? work::snapshot : work::lookup,
                             {.values = std::vector<shared_bytes>(request.keys.size())});
}

/// The record of the use comes last, because it holds up the shard's next record.
result<item_reply> run_items(const item_table& table, const check_request& request) {
  auto plan = plan_positions(table, request.shards);
  table.for_each_statement(
    std::ranges::to<std::vector>(request.shards), std::identity{},
    [&](const parameter&, const auto& part) { plan_replication(part, plan); });
  bool has_subscription = false;
  plan.add({subscription_sql, {}, "quorate_subscription"},
           [&](const row_set& rows, item_reply&) { has_subscription = rows.size() != 0; });
  if (request.expired_replies_max != 0)
    for (const auto shard : request.shards)
      plan.add({expire_replies_sql,
                {text(table.set), number(bucket_of(shard)), number(request.expired_replies_max)},
                "quorate_expire"},
               [](const row_set& rows, item_reply& out) {
                 out.has_expired_replies |= rows.number_at(0, 0) != 0;
               });
  if (request.records_use && !request.shards.empty())
    plan.add({record_use_sql,
              {text(table.set), number(bucket_of(*request.shards.begin()))},
              "quorate_use"},
             nullptr);
  auto out = std::move(plan).run(table, work::lookup);
  if (out && has_subscription)
    return unavailable(
      "a subscription replicates into quorate_items, and could overwrite newer rows. Let the subscription catch up, and then drop it.");
  if (out && out->replication.size() != request.shards.size())
    return unavailable(
      "a worker has fsync or synchronous_commit turned off, so its commits aren't durable (docs/postgres.md).");
  return out;
}

result<item_reply> run_items(const item_table& table, const summary_request& request) {
  auto plan = plan_database_summary();
  plan.add({first_item_sql, {text(table.set)}},
           [](const row_set& rows, item_reply& out) { out.summary.has_items = rows.size() != 0; });
  plan.add({last_use_sql, {text(table.set)}}, [](const row_set& rows, item_reply& out) {
    out.summary.idle_ms = rows.size() != 0 ? rows.number_at(0, 0) : no_time;
  });
  if (request.counts_items)
    plan.add({totals_sql, {text(table.set)}}, read_totals);
  return std::move(plan).run(table, request.counts_items ? work::scan : work::lookup);
}

result<item_reply> summarize_database(connection& link) {
  return plan_database_summary().run({link, {}}, work::lookup);
}

result<std::vector<std::string>> list_item_sets(connection& link) {
  std::vector<std::string> out;
  for (;;) {
    const auto next = link.run(
      {{"SELECT entity_set FROM quorate_items WHERE entity_set > $1 ORDER BY entity_set LIMIT 1",
        {text(out.empty() ? "" : out.back())}}});
    if (!next || next->front().size() == 0)
      return next ? result<std::vector<std::string>>{std::move(out)} : next.error();
    out.emplace_back(next->front().bytes_at(0, 0));
  }
}

} // namespace quorate::postgres
