#include "postgres/statements.hpp"

#include "runtime/base/utf8.hpp"

#include <charconv>

namespace quorate::postgres {

namespace {

using namespace durable;

/// An export deletes at most this many expired rows of each partition.
constexpr std::uint64_t pruned_rows_max = 100;

// Every table has the column `partition` in its primary key, and no statement relates rows of
// different partitions. So all tables can be partitioned or distributed by that column.
constexpr const char* schema_sql[]{
  "SELECT pg_advisory_xact_lock(7402201047)",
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

/// The `id` of the key `k`. An entry of a B-tree is too small for the longest keys.
#define QUORATE_ID_SQL "CASE WHEN length(k) <= 512 THEN k ELSE substr(k, 1, 512) || sha256(k) END"
#define QUORATE_STATE_COLUMNS                                                                      \
  "entity_set, id, partition, long_id, key, revision, exported_at, type, bytes, state"

// In all statements, $1 is the set. A LATERAL subquery with a LIMIT is a lookup by the primary key,
// whatever the statistics of a growing table say.
//
// The rows of loads are (key, state, revision, id) for a state, and (NULL, NULL, sequence, NULL,
// partition, session) for a mark.
constexpr const char* reached_marks_sql = R"(
SELECT NULL::bytea, NULL::bytea, sequence, NULL::bytea, partition, session
FROM unnest($3, $4) AS m (partition, session),
  LATERAL (SELECT sequence FROM quorate_exports e
           WHERE (e.entity_set, e.partition, e.session) = ($1, m.partition, m.session) LIMIT 1) AS reached,
  LATERAL (SELECT FROM quorate_partitions p
           WHERE (p.entity_set, p.partition, p.cluster) = ($1, m.partition, $2) LIMIT 1) AS bound)";

constexpr const char* load_sql = R"(
UNION ALL
SELECT k, bytes, revision, NULL, NULL, NULL FROM unnest($5, $6) AS wanted (k, partition),
  LATERAL (SELECT bytes, revision FROM quorate_states s
           WHERE (s.entity_set, s.id, s.partition) = ($1, )" QUORATE_ID_SQL
                                 R"(, wanted.partition) LIMIT 1) AS found)";

constexpr const char* page_sql = R"(
UNION ALL
SELECT coalesce(long_id, id), bytes, revision, id, NULL, NULL
FROM (SELECT *, sum(length(bytes)) OVER (ORDER BY id) - coalesce(length(bytes), 0) AS earlier_bytes
      FROM (SELECT id, long_id, bytes, revision FROM quorate_states
            WHERE entity_set = $1 AND id > $5 ORDER BY id LIMIT 900) AS page) AS measured
WHERE coalesce(earlier_bytes, 0) < 4194304)";

// The locks on the partitions order the export against other exports and against a rollback.
constexpr const char* export_sql = R"(
WITH locked AS (
  SELECT partition FROM quorate_partitions
  WHERE entity_set = $1 AND cluster = $2 AND attachment = $3 AND partition = ANY($4) ORDER BY partition FOR UPDATE
), required AS (
  SELECT * FROM unnest($5, $6, $7) AS r (partition, session, sequence)
), accepted AS (
  SELECT partition FROM locked
  EXCEPT
  SELECT partition::smallint FROM required r
  WHERE sequence > coalesce((SELECT sequence FROM quorate_exports e
                             WHERE (e.entity_set, e.partition, e.session) = ($1, r.partition, r.session)), 0)
), marks AS (
  SELECT partition, $8 AS session, $9 AS sequence FROM accepted
  UNION ALL
  SELECT partition, session, sequence FROM required WHERE session <> $8 AND partition IN (TABLE accepted)
), written_marks AS (
  INSERT INTO quorate_exports AS e SELECT $1, partition, session, sequence, now() FROM marks
  ON CONFLICT (entity_set, partition, session)
  DO UPDATE SET sequence = greatest(e.sequence, excluded.sequence), used_at = now()
), pruned_marks AS (
  DELETE FROM quorate_exports
  WHERE entity_set = $1 AND partition IN (TABLE accepted)
    AND used_at < now() - $10 * interval '1 millisecond' - interval '1 day'
    AND (partition, session) NOT IN (SELECT partition, session FROM marks)
), input AS (
  SELECT )" QUORATE_ID_SQL R"( AS id, CASE WHEN length(k) > 512 THEN k END AS long_id, i.*
  FROM unnest($11, $12, $13, $14, $15, $16, $17, $18) AS i (k, key, partition, revision, created, type, bytes, json)
  WHERE partition IN (TABLE accepted)
), kept AS (
  INSERT INTO quorate_superseded ()" QUORATE_STATE_COLUMNS R"(, superseded_by, superseded_at)
  SELECT old.*, i.created, now() FROM input i,
    LATERAL (SELECT )" QUORATE_STATE_COLUMNS R"( FROM quorate_states s
             WHERE (s.entity_set, s.id, s.partition) = ($1, i.id, i.partition)
               AND s.revision < i.created AND s.bytes IS NOT NULL LIMIT 1) AS old
  ON CONFLICT DO NOTHING
), written AS (
  INSERT INTO quorate_states AS s ()" QUORATE_STATE_COLUMNS R"()
  SELECT $1, id, partition, long_id, key, revision, now(), type, bytes, json::jsonb FROM input
  ON CONFLICT (entity_set, id, partition) DO UPDATE
  SET revision = excluded.revision, exported_at = now(), type = excluded.type, bytes = excluded.bytes,
      state = excluded.state
  WHERE s.revision < excluded.revision
     OR s.revision = excluded.revision AND s.state IS NULL AND excluded.state IS NOT NULL
), pruned AS (
  DELETE FROM quorate_superseded
  WHERE (entity_set, id, partition, revision) IN (
    SELECT expired.* FROM accepted a,
      LATERAL (SELECT entity_set, id, partition, revision FROM quorate_superseded s
               WHERE s.entity_set = $1 AND s.partition = a.partition
                 AND superseded_at < now() - $10 * interval '1 millisecond' LIMIT $19) AS expired)
  RETURNING partition, superseded_by
), horizons AS (
  SELECT partition, max(superseded_by) AS revision, count(superseded_by) AS count
  FROM accepted LEFT JOIN pruned USING (partition) GROUP BY partition
)
UPDATE quorate_partitions p SET used_at = now(), pruned_revision = greatest(pruned_revision, h.revision)
FROM horizons h WHERE p.entity_set = $1 AND p.partition = h.partition
RETURNING p.partition::bigint, h.count)";

// A row is a binding, or (NULL, NULL, partition, session, sequence) for a mark.
constexpr const char* describe_sql = R"(
SELECT cluster, former_cluster, generation, attachment, former_revision, max(pruned_revision),
       greatest(0, extract(epoch FROM now() - max(used_at)) * 1000)::bigint
FROM quorate_partitions WHERE entity_set = $1 GROUP BY 1, 2, 3, 4, 5
UNION ALL
SELECT NULL, NULL, partition, session, sequence, NULL, NULL
FROM quorate_exports JOIN unnest($2, $3) AS m (partition, session) USING (partition, session) WHERE entity_set = $1)";

constexpr const char* create_binding_sql = R"(
INSERT INTO quorate_partitions SELECT $1, partition, $2, $3, $4, $5, $6, 0, now()
FROM generate_series(0, $7 - 1) AS partition
WHERE NOT EXISTS (SELECT FROM quorate_partitions WHERE entity_set = $1)
  AND NOT EXISTS (SELECT FROM quorate_states WHERE entity_set = $1)
  AND NOT EXISTS (SELECT FROM quorate_superseded WHERE entity_set = $1)
ON CONFLICT DO NOTHING)";

constexpr const char* lock_binding_sql =
  "SELECT FROM quorate_partitions WHERE entity_set = $1 ORDER BY partition FOR UPDATE";

#define QUORATE_IS_BOUND_SQL                                                                       \
  "EXISTS (SELECT FROM quorate_partitions WHERE entity_set = $1 AND cluster = $2)"

constexpr const char* rollback_sql[]{
  "DELETE FROM quorate_states WHERE entity_set = $1 AND revision > $3 AND " QUORATE_IS_BOUND_SQL,
  R"(WITH later AS (
       DELETE FROM quorate_superseded WHERE entity_set = $1 AND superseded_by > $3 AND )" QUORATE_IS_BOUND_SQL
  R"(
       RETURNING *)
     INSERT INTO quorate_states ()" QUORATE_STATE_COLUMNS ") SELECT " QUORATE_STATE_COLUMNS R"(
     FROM later WHERE revision <= $3 ON CONFLICT DO NOTHING)",
  R"(UPDATE quorate_partitions SET pruned_revision = least(pruned_revision, $3)
     WHERE entity_set = $1 AND cluster = $2)",
};

constexpr const char* replace_binding_sql = R"(
UPDATE quorate_partitions
SET cluster = $2, generation = $3, attachment = $4, former_cluster = $5, former_revision = $6, used_at = now()
WHERE entity_set = $1 AND cluster = $7)";

constexpr const char* assume_marks_sql = R"(
INSERT INTO quorate_exports AS e SELECT $1, m.*, now() FROM unnest($3, $4, $5) AS m WHERE )" QUORATE_IS_BOUND_SQL
                                         R"(
ON CONFLICT (entity_set, partition, session)
DO UPDATE SET sequence = greatest(e.sequence, excluded.sequence), used_at = now())";

#undef QUORATE_IS_BOUND_SQL
#undef QUORATE_STATE_COLUMNS
#undef QUORATE_ID_SQL

struct mark_columns {
  explicit mark_columns(const export_marks& marks) {
    for (const auto& [id, sequence] : marks) {
      partitions.add(id.first);
      sessions.add(id.second);
      sequences.add(sequence);
    }
  }

  array_builder partitions{sql_bigint};
  array_builder sessions{sql_bigint};
  array_builder sequences{sql_bigint};
};

/// Returns an empty string, which becomes NULL, unless the type `text` can hold the bytes.
std::string_view as_text(std::string_view value) {
  return base::is_utf8(value) && value.find('\0') == value.npos ? value : std::string_view{};
}

fingerprint parse_fingerprint(std::string_view digits) {
  fingerprint out;
  if (digits.size() == 32) {
    std::from_chars(digits.data(), digits.data() + 16, out.high, 16);
    std::from_chars(digits.data() + 16, digits.data() + 32, out.low, 16);
  }
  return out;
}

std::vector<statement> transaction_of(const parameter& set, const load_request& request) {
  const mark_columns marks{request.marks};
  std::vector<parameter> parameters{set, text(to_string(request.cluster)), marks.partitions.build(),
                                    marks.sessions.build()};
  if (request.cursor) {
    parameters.push_back(bytes(*request.cursor));
    return {{std::string{reached_marks_sql} + page_sql, std::move(parameters)}};
  }
  array_builder keys{sql_bytea};
  array_builder partitions{sql_bigint};
  for (const auto& key : request.keys) {
    keys.add(key);
    partitions.add(partition_of(key));
  }
  parameters.insert(parameters.end(), {keys.build(), partitions.build()});
  return {{std::string{reached_marks_sql} + load_sql, std::move(parameters), "quorate_load"}};
}

std::vector<statement> transaction_of(const parameter& set, const export_request& request) {
  array_builder partitions{sql_bigint};
  for (const auto partition : request.partitions)
    partitions.add(partition);
  const mark_columns required{request.required};
  std::vector<array_builder> columns;
  for (const auto type :
       {sql_bytea, sql_text, sql_bigint, sql_bigint, sql_bigint, sql_text, sql_bytea, sql_text})
    columns.emplace_back(type);
  for (const auto& row : request.rows) {
    auto column = columns.begin();
    (column++)->add(row.key);
    (column++)->add(as_text(row.key));
    (column++)->add(partition_of(row.key));
    (column++)->add(row.modified.value);
    (column++)->add(row.created.value);
    (column++)->add(as_text(row.type));
    (column++)->add(row.state.view());
    column->add(row.json);
  }
  std::vector<statement> out{
    {export_sql,
     {set, text(to_string(request.cluster)), number(request.id), partitions.build(),
      required.partitions.build(), required.sessions.build(), required.sequences.build(),
      number(request.session), number(request.sequence), number(request.retention_ms)}}};
  for (const auto& column : columns)
    out.front().parameters.push_back(column.build());
  out.front().parameters.push_back(number(pruned_rows_max));
  return out;
}

std::vector<statement> transaction_of(const parameter& set, const binding_query& request) {
  const mark_columns marks{request.marks};
  return {{describe_sql, {set, marks.partitions.build(), marks.sessions.build()}}};
}

std::vector<statement> transaction_of(const parameter& set, const bind_request& request) {
  const auto& binding = request.binding;
  const auto expected = text(to_string(request.expected));
  const auto cluster = text(to_string(binding.cluster));
  std::vector<statement> out{{lock_binding_sql, {set}}};
  if (request.rollback)
    for (const auto* sql : rollback_sql)
      out.push_back({sql, {set, expected, number(request.rollback->value)}});
  out.push_back({request.expected ? replace_binding_sql : create_binding_sql,
                 {set, cluster, number(binding.generation), number(binding.id),
                  text(to_string(binding.former_cluster)), number(binding.former_revision.value),
                  request.expected ? expected : number(partition_count)}});
  const mark_columns marks{request.assumed};
  out.push_back(
    {assume_marks_sql,
     {set, cluster, marks.partitions.build(), marks.sessions.build(), marks.sequences.build()}});
  out.push_back(transaction_of(set, binding_query{request.assumed}).front());
  return out;
}

} // namespace

std::vector<statement> schema_statements() {
  std::vector<statement> out;
  for (const auto* sql : schema_sql)
    out.push_back({sql});
  return out;
}

std::vector<statement> statements_of(const std::string& set, const database_request& request) {
  return std::visit([&](const auto& x) { return transaction_of(text(set), x); }, request);
}

database_reply read_reply(const database_request& request, const row_set& rows) {
  database_reply out;
  for (int row = 0; row < rows.size(); ++row) {
    const auto number_at = [&](int column) { return rows.number_at(row, column); };
    const auto partition_at = [&](int column) {
      return static_cast<std::uint32_t>(number_at(column));
    };
    const auto first = rows.bytes_at(row, 0);
    const auto second = rows.bytes_at(row, 1);
    const bool is_load = std::holds_alternative<load_request>(request);
    if (std::holds_alternative<export_request>(request)) {
      out.accepted.insert(partition_at(0));
      out.has_expired_rows |= number_at(1) == pruned_rows_max;
    } else if (is_load && first.empty()) {
      out.marks[{partition_at(4), number_at(5)}] = number_at(2);
    } else if (is_load) {
      out.rows.push_back(
        {std::string{first}, shared_bytes::copy_of(second), revision{number_at(2)}});
      out.cursor = std::max(std::string_view{out.cursor}, rows.bytes_at(row, 3));
    } else if (first.empty()) {
      out.marks[{partition_at(2), number_at(3)}] = number_at(4);
    } else {
      out.binding = {
        parse_fingerprint(first), number_at(2),           number_at(3), parse_fingerprint(second),
        revision{number_at(4)},   revision{number_at(5)}, number_at(6)};
    }
  }
  return out;
}

} // namespace quorate::postgres
