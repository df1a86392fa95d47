#include "platform/postgres/schema.hpp"

#include "quorate/internal/postgres.hpp"
#include "platform/postgres/items.hpp"
#include "runtime/durable/database/set_access.hpp"

#include <ranges>

namespace quorate::postgres {

namespace {

constexpr const char* lock_schema_sql = "SELECT pg_advisory_xact_lock(7402201047)";

constexpr const char* create_table_sql[]{
  R"(CREATE TABLE IF NOT EXISTS quorate_items (
  entity_set text COLLATE "C", kind "char", id bytea, item bytea, bucket smallint, version bigint,
  bytes bytea NOT NULL, due_ms bigint, long_id bytea, long_item bytea, revision bigint, written_at timestamptz,
  key text, table_name text, row_key jsonb, type text, value jsonb,
  PRIMARY KEY (entity_set, kind, id, item, bucket, version)) WITH (fillfactor = 70))",
  R"(CREATE INDEX IF NOT EXISTS quorate_items_by_time
  ON quorate_items (entity_set, kind, bucket, due_ms, id) WHERE due_ms IS NOT NULL)",
  R"(DO $$ BEGIN -- Citus distributes the table if it has workers.
  IF to_regclass('pg_catalog.pg_dist_node') IS NULL THEN RETURN; END IF;
  IF EXISTS (SELECT 1 FROM pg_dist_node WHERE groupid <> 0)
     AND NOT EXISTS (SELECT 1 FROM pg_dist_partition WHERE logicalrelid = 'quorate_items'::regclass) THEN
    PERFORM create_distributed_table('quorate_items', 'bucket', shard_count => 64);
  END IF;
END $$)",
  R"(CREATE OR REPLACE VIEW quorate_rows AS
  SELECT entity_set, key, id, table_name, row_key, type, value FROM quorate_items WHERE kind = 'r')",
};

static_assert(durable::attached_offset / bytes_per_version == 2'097'152);

constexpr const char* entities_view_sql = R"(DO $$
DECLARE
  states text := $q$SELECT entity_set, key, id, type, revision, written_at AS exported_at, value AS state
                    FROM quorate_items WHERE kind = 's'$q$;
  unconverted text := $q$SELECT entity_set COLLATE "C" FROM quorate_partitions p WHERE partition = 0 AND NOT EXISTS (
                           SELECT 1 FROM quorate_items i
                           WHERE i.entity_set = p.entity_set COLLATE "C" AND kind = 'p' AND version >= 2097152)$q$;
  has_unconverted boolean := false;
BEGIN -- The view shows the tables of the releases 0.5.0 to 0.7.0 for the sets that aren't converted yet.
  IF to_regclass('quorate_partitions') IS NOT NULL AND to_regclass('quorate_states') IS NOT NULL THEN
    EXECUTE format('SELECT EXISTS (%s)', unconverted) INTO has_unconverted;
  END IF;
  EXECUTE 'CREATE OR REPLACE VIEW quorate_entities AS ' || states || CASE WHEN has_unconverted THEN format(
    ' AND entity_set NOT IN (%1$s) UNION ALL SELECT entity_set, key, id, type, revision, exported_at, state
      FROM quorate_states WHERE bytes IS NOT NULL AND entity_set IN (%1$s)', unconverted) ELSE '' END;
END $$)";

constexpr const char* schema_status_sql = R"(
SELECT EXISTS (SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
               WHERE c.oid IN (to_regclass('quorate_items'), to_regclass('quorate_states')) AND nspname <> current_schema()),
       EXISTS (SELECT 1 FROM pg_class WHERE oid = to_regclass('quorate_entities') AND pg_has_role(relowner, 'USAGE')
                                        AND pg_get_viewdef(oid) LIKE '%quorate_states%'))";

constexpr const char* servers_sql = R"(
SELECT bucket, groupid FROM unnest($1) AS bucket, pg_dist_partition d, pg_dist_shard s JOIN pg_dist_placement USING (shardid)
WHERE d.logicalrelid = 'quorate_items'::regclass AND partmethod = 'h' AND s.logicalrelid = d.logicalrelid
  AND hashint2(bucket::smallint) BETWEEN shardminvalue::int AND shardmaxvalue::int)";

} // namespace

std::string ddl() {
  std::string out;
  for (const std::string sql : create_table_sql)
    out += sql + ";\n";
  return out + entities_view_sql + ";\n";
}

result<table_layout> read_table_layout(connection& link) {
  const auto found = link.run(
    {{"SELECT to_regclass('quorate_items') IS NOT NULL, to_regclass('pg_catalog.pg_dist_shard') IS NOT NULL"}});
  if (!found)
    return found.error();
  table_layout out{found->front().number_at(0, 0) != 0};
  if (!out.exists || found->front().number_at(0, 1) == 0)
    return out;
  const auto placed = link.run(
    {{servers_sql,
      {column_of(sql_bigint, std::views::iota(0U, durable::sql::set_shard_count), bucket_of)}}});
  if (!placed)
    return placed.error();
  const auto& rows = placed->front();
  out.servers.resize(rows.size() != 0 ? durable::sql::set_shard_count : 0);
  for (int row = 0; row < rows.size(); ++row)
    out.servers.at(rows.number_at(row, 0)
                   / buckets_per_shard) = static_cast<std::uint32_t>(rows.number_at(row, 1));
  return out;
}

result<void> prepare_schema(connection& link, const table_layout& found) {
  const auto status = link.run({{schema_status_sql}});
  if (!status)
    return status.error();
  if (status->front().number_at(0, 0) != 0)
    return unavailable(
      "the tables are in a later schema of the search path. Put that schema first, or take it off the path.");
  if (found.exists && status->front().number_at(0, 1) == 0)
    return {};
  std::vector<statement> statements{{"BEGIN"}, {lock_schema_sql}};
  if (!found.exists)
    for (const auto* sql : create_table_sql)
      statements.push_back({sql});
  statements.insert(statements.end(), {{entities_view_sql}, {"COMMIT"}});
  const auto done = link.run(std::move(statements));
  if (done)
    return {};
  return make_error(
    errc::database_unavailable,
    done.error().message
      + ". The table and the views couldn't be created; the schema's owner can run the script of 'quorate entity ddl'.");
}

} // namespace quorate::postgres
