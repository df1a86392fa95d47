#include "platform/postgres/schema.hpp"

#include "quorate/internal/postgres.hpp"
#include "quorate/postgres.hpp"
#include "platform/postgres/sql_fragments.hpp"

namespace quorate::postgres {

namespace {

constexpr const char* lock_schema_sql = "SELECT pg_advisory_xact_lock(7402201047)";

// Format 1. Every table of a set's data has the column `partition` in its primary key.
constexpr const char* create_sql[]{
  R"(CREATE TABLE IF NOT EXISTS quorate_partitions (
       entity_set text, partition smallint, cluster text NOT NULL, generation bigint NOT NULL,
       attachment bigint NOT NULL, former_cluster text NOT NULL, former_revision bigint NOT NULL,
       pruned_revision bigint NOT NULL, used_at timestamptz NOT NULL,
       PRIMARY KEY (entity_set, partition)))",
  R"(CREATE TABLE IF NOT EXISTS quorate_exports (
       entity_set text, partition smallint, session bigint, sequence bigint NOT NULL, used_at timestamptz NOT NULL,
       PRIMARY KEY (entity_set, partition, session)))",
  R"(CREATE TABLE IF NOT EXISTS quorate_states (
       entity_set text COLLATE "C", id bytea, partition smallint, long_id bytea, key text, revision bigint NOT NULL,
       exported_at timestamptz NOT NULL, type text, bytes bytea, state jsonb,
       PRIMARY KEY (entity_set, id, partition)))",
  R"(CREATE TABLE IF NOT EXISTS quorate_superseded (
       LIKE quorate_states, superseded_by bigint NOT NULL, superseded_at timestamptz NOT NULL,
       PRIMARY KEY (entity_set, id, partition, revision)))",
  R"(CREATE INDEX IF NOT EXISTS quorate_superseded_by_age
       ON quorate_superseded (entity_set, partition, superseded_at))",
  R"(CREATE OR REPLACE VIEW quorate_entities AS
       SELECT entity_set, key, id, type, revision, exported_at, state FROM quorate_states WHERE bytes IS NOT NULL)",
  "CREATE TABLE IF NOT EXISTS quorate_format (version integer PRIMARY KEY)",
  "INSERT INTO quorate_format SELECT 1 WHERE NOT EXISTS (SELECT FROM quorate_format)",
};

// Format 2 only adds an index and columns, so `quorate_format` keeps admitting release 0.5.0.
constexpr const char* add_index_sql = R"(CREATE INDEX IF NOT EXISTS quorate_tombstones_by_age
       ON quorate_states (entity_set, partition, exported_at) WHERE bytes IS NULL AND revision > 0)";

// `counted_at` equals `used_at` until release 0.5.0, which sets only `used_at`, uses the partition.
constexpr const char* add_columns_sql = R"(ALTER TABLE quorate_partitions
       ADD IF NOT EXISTS newest_revision bigint NOT NULL DEFAULT 0,
       ADD IF NOT EXISTS pruned_count bigint NOT NULL DEFAULT 0,
       ADD IF NOT EXISTS pruned_checksum bigint NOT NULL DEFAULT 0,
       ADD IF NOT EXISTS baseline_count bigint NOT NULL DEFAULT 0,
       ADD IF NOT EXISTS baseline_checksum bigint NOT NULL DEFAULT 0,
       ADD IF NOT EXISTS audited_from bigint,
       ADD IF NOT EXISTS counted_at timestamptz)";

// A dump blocks ALTER TABLE, and loads would queue up behind it.
constexpr const char* lock_timeout = "'500ms'";

// Only sets that evict reminders need this index, so it belongs to no format.
#define QUORATE_REMINDER_INDEX_SQL                                                                 \
  " IF NOT EXISTS quorate_reminders_by_time\n"                                                     \
  "       ON quorate_states (entity_set, " QUORATE_DUE_TIME_SQL                                    \
  ", id) WHERE " QUORATE_HAS_REMINDER_SQL

constexpr const char* reminder_index_status_sql = R"(
SELECT pg_has_role(relowner, 'USAGE'), relkind = 'p', indexrelid IS NOT NULL, indisvalid,
       EXISTS (SELECT FROM pg_locks WHERE relation = t.oid AND mode = 'ShareUpdateExclusiveLock')
FROM pg_class t LEFT JOIN pg_index ON )" QUORATE_IS_REMINDER_INDEX_SQL R"(
WHERE t.oid = 'quorate_states'::regclass)";

constexpr const char* format_sql = R"(
SELECT max(version),
       EXISTS (SELECT FROM pg_attribute WHERE attrelid = 'quorate_partitions'::regclass AND attname = 'counted_at')
FROM quorate_format)";

constexpr const char* later_schema_sql = R"(
SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE c.oid = 'quorate_format'::regclass AND nspname <> current_schema()
  AND NOT EXISTS (SELECT FROM quorate_partitions WHERE cluster = $1))";

constexpr const char* subscription_sql = R"(
SELECT FROM pg_subscription_rel WHERE coalesce(pg_partition_root(srrelid), srrelid) = 'quorate_states'::regclass)";

result<void> fail_if_found(connection& link, statement query, const char* message) {
  const auto found = link.run({std::move(query)});
  if (!found)
    return found.error();
  return found->front().size() == 0 ? result<void>{} : unavailable(message);
}

} // namespace

std::string ddl() {
  std::string out;
  for (const std::string sql : create_sql)
    out += sql + ";\n";
  return out + add_index_sql + ";\nCREATE INDEX" QUORATE_REMINDER_INDEX_SQL ";\nSET lock_timeout = "
         + lock_timeout + ";\n" + add_columns_sql + ";\nRESET lock_timeout;\n";
}

result<table_format> read_format(connection& link) {
  const auto table = link.run(
    {{"SELECT WHERE coalesce(to_regclass('quorate_format'), to_regclass('quorate_partitions')) IS NOT NULL"}});
  if (!table || table->front().size() == 0)
    return table ? result<table_format>{table_format::none} : table.error();
  const auto format = link.run({{format_sql}});
  if (!format)
    return format.error();
  const auto version = format->front().number_at(0, 0);
  if (version == 0)
    return unavailable(
      "the table quorate_format is empty. Wait for the end of the restore, or run the script of 'quorate entity ddl'.");
  if (version != 1)
    return unavailable("the tables require format " + std::to_string(version)
                       + " of a newer release.");
  return format->front().number_at(0, 1) != 0 ? table_format::current : table_format::first;
}

result<void> migrate(connection& link, table_format found) {
  std::vector<statement> statements{{lock_schema_sql}};
  if (found == table_format::none) {
    for (const auto* sql : create_sql)
      statements.push_back({sql});
    statements.push_back({"CREATE INDEX" QUORATE_REMINDER_INDEX_SQL});
  }
  statements.push_back({add_index_sql});
  auto done = link.run(std::move(statements),
                       found == table_format::none ? work::lookup : work::scan);
  const auto* advice =
    ". The tables couldn't be created or migrated; their owner can run the script of 'quorate entity ddl'.";
  if (done) { // The role owns the tables.
    advice =
      ". The tables couldn't be migrated. If a dump or another transaction holds a lock on quorate_partitions, the migration follows when that transaction has ended.";
    done = link.run({{std::string{"SELECT set_config('lock_timeout', "} + lock_timeout + ", true)"},
                     {add_columns_sql}});
  }
  return done ? result<void>{}
              : make_error(errc::database_unavailable, done.error().message + advice);
}

/// A concurrent build must be alone in its transaction. It leaves an invalid index if it fails.
result<void> create_reminder_index(connection& link) {
  enum column : std::uint8_t { is_owner, is_partitioned, exists, is_valid, is_busy };
  const auto found = link.run({{reminder_index_status_sql}}, work::scan);
  if (!found)
    return found.error();
  const auto holds = [&](column which) { return found->front().number_at(0, which) != 0; };
  if (holds(is_valid) || !holds(is_owner))
    return {};
  if (holds(exists) && holds(is_busy))
    return unavailable("the index quorate_reminders_by_time is being built.");
  const auto built = link.resume(
    {{holds(exists)           ? "REINDEX INDEX CONCURRENTLY quorate_reminders_by_time"
      : holds(is_partitioned) ? "CREATE INDEX" QUORATE_REMINDER_INDEX_SQL
                              : "CREATE INDEX CONCURRENTLY" QUORATE_REMINDER_INDEX_SQL}});
  return built ? result<void>{} : built.error();
}

result<void> check_current_schema(connection& link, const std::string& cluster) {
  return fail_if_found(
    link, {later_schema_sql, {text(cluster)}},
    "the tables are in a later schema of the search path. Put that schema first, or create tables in the current schema with the script of 'quorate entity ddl'.");
}

result<void> check_no_subscription(connection& link) {
  return fail_if_found(
    link, {subscription_sql},
    "a subscription replicates into quorate_states, and could overwrite newer rows. Let the subscription catch up, and then drop it.");
}

} // namespace quorate::postgres
