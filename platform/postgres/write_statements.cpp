// The statements of exports and bindings. Each transaction locks its partitions, and records the
// accepted partitions in a local setting. The later statements change only those partitions.
//
// With a view to a distributed PostgreSQL, no statement uses FOR UPDATE, changes a table twice, or
// calls `now()` in a conflict clause.
#include "platform/postgres/sql_fragments.hpp"
#include "platform/postgres/statements.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::postgres {

namespace {

using namespace durable;

// clang-format off
#define QUORATE_STATE_COLUMNS "entity_set, id, partition, long_id, key, revision, exported_at, type, bytes, state"
#define QUORATE_ACCEPT_SQL "SELECT set_config('quorate.accepted', coalesce(array_agg(partition), '{}')::text, true)"
#define QUORATE_ACCEPTED_SQL "(SELECT current_setting('quorate.accepted')::smallint[])::smallint[]"
#define QUORATE_IS_ACCEPTED_SQL "partition = ANY(" QUORATE_ACCEPTED_SQL ")"
#define QUORATE_ACCEPTED_ROWS_SQL " WHERE entity_set = $1 AND " QUORATE_IS_ACCEPTED_SQL
#define QUORATE_NEWEST_SQL "(SELECT int8send(max(newest_revision)) FROM quorate_partitions WHERE entity_set = $1)"
#define QUORATE_RECORD_USE_SQL "audited_from = " QUORATE_AUDITED_FROM_SQL ", used_at = now(), counted_at = now()"

constexpr const char* lock_sql =
  "SELECT pg_advisory_xact_lock(hashtext($1), partition::integer) FROM unnest($2) AS partition";

// -- marks ----------------------------------------------------------------------------------------

// A concurrent DELETE of the set's rows follows an UPDATE, but would miss a new row.
constexpr const char* move_witnesses_sql = R"(
UPDATE quorate_states s SET exported_at = now(), long_id = greatest(long_id, )" QUORATE_NEWEST_SQL R"(),
  id = (SELECT substr(s.id, 1, 15) || int8send(sequence) FROM )" QUORATE_MARKS_SQL R"(
        WHERE m.partition = s.partition AND int8send(session) = substr(s.id, 8, 8))
WHERE entity_set = $1 AND id = ANY(ARRAY(
  SELECT )" QUORATE_WITNESS_PREFIX_SQL " || reached FROM " QUORATE_MARKS_SQL R"(,
    LATERAL (SELECT )" QUORATE_REACHED_SQL R"( AS reached LIMIT 1) AS witness
  WHERE reached < int8send(sequence) AND )" QUORATE_IS_ACCEPTED_SQL "))";

constexpr const char* create_witnesses_sql = R"(
INSERT INTO quorate_states (entity_set, id, partition, revision, exported_at, type, long_id)
SELECT $1, )" QUORATE_WITNESS_PREFIX_SQL " || int8send(sequence), partition, 0, now(), " QUORATE_WITNESS_TYPE_SQL
  ", " QUORATE_NEWEST_SQL R"(
FROM )" QUORATE_MARKS_SQL " WHERE " QUORATE_IS_ACCEPTED_SQL " AND " QUORATE_REACHED_SQL R"( IS NULL
ON CONFLICT (entity_set, id, partition) DO NOTHING)";

// Hosts of release 0.5.0 read these rows instead of the witnesses.
constexpr const char* record_marks_sql = R"(
INSERT INTO quorate_exports AS e
SELECT $1, partition, session, sequence, now() FROM )" QUORATE_MARKS_SQL " WHERE " QUORATE_IS_ACCEPTED_SQL R"(
ON CONFLICT (entity_set, partition, session)
DO UPDATE SET sequence = greatest(e.sequence, excluded.sequence), used_at = excluded.used_at
WHERE e.sequence < excluded.sequence OR excluded.used_at - e.used_at > interval '1 hour')";

// -- exports --------------------------------------------------------------------------------------

// Without a required mark, only a witness shows that a partition has the rows of another timeline.
constexpr const char* accept_sql = QUORATE_ACCEPT_SQL R"(
FROM quorate_partitions p
WHERE (entity_set, cluster, generation, attachment) = ($1, $2, $3, $8) AND partition = ANY($9)
  AND pruned_revision <= $10 AND partition <> ALL(ARRAY(
    SELECT partition FROM )" QUORATE_MARKS_SQL " WHERE coalesce(" QUORATE_REACHED_SQL R"(, '') < int8send(sequence)))
  AND (partition = ANY($4) OR (
    SELECT type FROM quorate_states w WHERE w.entity_set = $1 AND w.partition = p.partition AND revision = 0
      AND id > decode('006d61726b', 'hex') || int2send(p.partition)
      AND id < decode('006d61726b', 'hex') || int2send((p.partition + 1)::smallint)
      AND type <> )" QUORATE_WITNESS_TYPE_SQL " ORDER BY id LIMIT 1) IS NULL)";

// Readers take the maximum over all partitions, so an export leaves only one dead version here.
constexpr const char* record_use_sql = R"(
WITH used AS (
  UPDATE quorate_partitions SET newest_revision = greatest(newest_revision, $2), )" QUORATE_RECORD_USE_SQL R"(
  WHERE entity_set = $1 AND partition = ()" QUORATE_ACCEPTED_SQL R"()[1]
)
SELECT 'accepted', unnest()" QUORATE_ACCEPTED_SQL ")";

constexpr const char* prune_marks_sql = R"(
WITH m AS (
  DELETE FROM quorate_exports)" QUORATE_ACCEPTED_ROWS_SQL R"(
    AND used_at < now() - $2 * interval '1 millisecond' - interval '1 day'
  RETURNING partition, session, sequence
)
DELETE FROM quorate_states WHERE entity_set = $1 AND revision = 0
  AND id = ANY(ARRAY(SELECT )" QUORATE_WITNESS_PREFIX_SQL " || int8send(sequence) FROM m))";

constexpr const char* prune_rows_sql = R"(
WITH accepted AS (
  SELECT unnest()" QUORATE_ACCEPTED_SQL R"() AS partition, now() - $2 * interval '1 millisecond' AS cutoff
), superseded AS (
  DELETE FROM quorate_superseded
  WHERE entity_set = $1 AND now() - superseded_at > $2 * interval '1 millisecond' AND id = ANY(ARRAY(
    SELECT id FROM accepted a,
      LATERAL (SELECT id FROM quorate_superseded s
               WHERE s.entity_set = $1 AND s.partition = a.partition AND superseded_at < cutoff
               ORDER BY superseded_at LIMIT $3) AS expired))
  RETURNING partition, superseded_by AS revision, )" QUORATE_CHECKSUM_SQL R"( AS checksum
), tombstones AS (
  DELETE FROM quorate_states
  WHERE entity_set = $1 AND bytes IS NULL AND id = ANY(ARRAY(
    SELECT id FROM accepted a,
      LATERAL (SELECT id FROM quorate_states s
               WHERE s.entity_set = $1 AND s.partition = a.partition AND exported_at < cutoff
                 AND bytes IS NULL AND revision > 0
               ORDER BY exported_at LIMIT $3) AS expired))
  RETURNING partition, revision, NULL::bigint
), sums AS (
  SELECT partition, count(*) AS deleted, max(revision) AS revision, count(checksum) AS states,
         coalesce(sum(checksum), 0) AS checksum
  FROM (TABLE superseded UNION ALL TABLE tombstones) AS pruned GROUP BY partition
)
UPDATE quorate_partitions p
SET pruned_revision = greatest(pruned_revision, revision), pruned_count = pruned_count + states,
    pruned_checksum = (pruned_checksum + checksum) % 4294967296
FROM sums WHERE p.entity_set = $1 AND p.partition = sums.partition
RETURNING 'pruned', deleted)";

constexpr const char* write_rows_sql = R"(
WITH input AS (
  SELECT )" QUORATE_ID_SQL R"( AS id, CASE WHEN length(k) > 512 THEN k END AS long_id, i.*
  FROM unnest($2, $3, $4, $5, $6, $7, $8, $9) AS i (k, key, partition, revision, created, type, bytes, json)
  WHERE )" QUORATE_IS_ACCEPTED_SQL R"(
), kept AS (
  INSERT INTO quorate_superseded ()" QUORATE_STATE_COLUMNS R"(, superseded_by, superseded_at)
  SELECT evicted.*, i.created, now() FROM input i,
    LATERAL (SELECT )" QUORATE_STATE_COLUMNS R"( FROM quorate_states s
             WHERE (s.entity_set, s.id, s.partition) = ($1, i.id, i.partition)
               AND s.revision < i.created AND s.bytes IS NOT NULL LIMIT 1) AS evicted
  ON CONFLICT (entity_set, id, partition, revision) DO NOTHING
), written AS (
  INSERT INTO quorate_states AS s ()" QUORATE_STATE_COLUMNS R"()
  SELECT $1, id, partition, long_id, key, revision, now(), type, bytes, i.json::jsonb FROM input i
  ON CONFLICT (entity_set, id, partition) DO UPDATE
  SET revision = excluded.revision, exported_at = excluded.exported_at, type = excluded.type, bytes = excluded.bytes,
      state = excluded.state
  WHERE s.revision < excluded.revision OR s.revision = excluded.revision
    AND (s.bytes IS DISTINCT FROM excluded.bytes OR s.state IS NULL AND excluded.state IS NOT NULL)
)
SELECT 'version', k, revision, )" QUORATE_CHECKSUM_SQL " FROM input";

constexpr const char* verify_rows_sql = "SELECT 'version', k, revision, " QUORATE_CHECKSUM_SQL
  " FROM " QUORATE_KEYED_ROWS_SQL("$2, $3") " WHERE " QUORATE_IS_ACCEPTED_SQL;

// -- bindings -------------------------------------------------------------------------------------

constexpr const char* create_binding_sql = R"(
WITH bound AS (
  INSERT INTO quorate_partitions (entity_set, partition, cluster, generation, attachment, former_cluster,
                                  former_revision, pruned_revision, used_at, counted_at, audited_from)
  SELECT $1, partition, $2, $3, $4, $5, $6, 0, now(), now(), 0 FROM unnest($7) AS partition
  WHERE NOT EXISTS (SELECT FROM quorate_partitions WHERE entity_set = $1)
    AND ($8 = 1 OR NOT )" QUORATE_HAS_ROWS_SQL R"()
  ON CONFLICT (entity_set, partition) DO NOTHING RETURNING partition
) )" QUORATE_ACCEPT_SQL " FROM bound";

constexpr const char* replace_binding_sql = R"(
WITH bound AS (
  UPDATE quorate_partitions
  SET cluster = $2, generation = $3, attachment = $4, former_cluster = $5, former_revision = $6,
      )" QUORATE_RECORD_USE_SQL R"(
  WHERE (entity_set, cluster, generation) = ($1, $7, $8)
    AND ($9 = 0 OR )" QUORATE_FOREIGN_WITNESSES_SQL R"( IN (0, $9 - 1))
  RETURNING partition
) )" QUORATE_ACCEPT_SQL " FROM bound";

#define QUORATE_RESTORE_ROWS_SQL(state)                                                            \
  "INSERT INTO quorate_states (" QUORATE_STATE_COLUMNS ") "                                        \
  "SELECT entity_set, id, partition, long_id, key, revision, exported_at, type, bytes, " state     \
  " FROM quorate_superseded" QUORATE_ACCEPTED_ROWS_SQL " AND revision <= $2 AND superseded_by > $2"

constexpr const char* rollback_sql[]{
  "DELETE FROM quorate_states" QUORATE_ACCEPTED_ROWS_SQL " AND revision > $2",
  // After a restore of `quorate_states` alone, a current row may be older than a superseded row.
  "DELETE FROM quorate_states" QUORATE_ACCEPTED_ROWS_SQL R"(
   AND id IN (SELECT id FROM quorate_superseded WHERE entity_set = $1 AND revision <= $2 AND superseded_by > $2))",
  QUORATE_RESTORE_ROWS_SQL("state") " ON CONFLICT DO NOTHING",
  // A unique index of the database's user has skipped the rows that are still missing.
  QUORATE_RESTORE_ROWS_SQL("NULL") " ON CONFLICT (entity_set, id, partition) DO NOTHING",
  "DELETE FROM quorate_superseded" QUORATE_ACCEPTED_ROWS_SQL " AND superseded_by > $2",
  R"(UPDATE quorate_partitions
     SET pruned_revision = least(pruned_revision, $2), newest_revision = least(newest_revision, $2))"
  QUORATE_ACCEPTED_ROWS_SQL,
};

constexpr const char* adoption_sql[]{
  "DELETE FROM quorate_superseded" QUORATE_ACCEPTED_ROWS_SQL,
  "UPDATE quorate_states SET revision = $2" QUORATE_ACCEPTED_ROWS_SQL " AND revision > $2",
  R"(UPDATE quorate_partitions
     SET pruned_revision = 0, newest_revision = 0, pruned_count = 0, pruned_checksum = 0, baseline_count = 0,
         baseline_checksum = 0, audited_from = 0)" QUORATE_ACCEPTED_ROWS_SQL,
};

constexpr const char* relabel_witnesses_sql =
  "UPDATE quorate_states SET type = " QUORATE_WITNESS_TYPE_SQL QUORATE_ACCEPTED_ROWS_SQL
  " AND " QUORATE_IS_WITNESS_SQL " AND type <> " QUORATE_WITNESS_TYPE_SQL;

constexpr const char* lower_witnesses_sql =
  "UPDATE quorate_states SET long_id = int8send($2)" QUORATE_ACCEPTED_ROWS_SQL
  " AND " QUORATE_IS_WITNESS_SQL " AND long_id > int8send($2)";

// After a restore of `quorate_states` alone, a row may be both current and superseded. The copy
// would keep the row from being superseded again, so it is pruned. The audit's sums don't change.
constexpr const char* prune_restored_rows_sql = R"(
WITH copies AS (
  DELETE FROM quorate_superseded c)" QUORATE_ACCEPTED_ROWS_SQL R"( AND partition = $2
    AND revision = (SELECT s.revision FROM quorate_states s
                    WHERE (s.entity_set, s.id, s.partition) = ($1, c.id, c.partition) LIMIT 1)
  RETURNING )" QUORATE_CHECKSUM_SQL R"( AS checksum
)
UPDATE quorate_partitions
SET pruned_count = pruned_count + states, pruned_checksum = (pruned_checksum + checksum) % 4294967296
FROM (SELECT count(*) AS states, sum(checksum) AS checksum FROM copies) AS sums
WHERE entity_set = $1 AND partition = $2 AND states > 0)";

constexpr const char* set_baseline_sql = R"(
UPDATE quorate_partitions
SET baseline_count = $3, baseline_checksum = $4, audited_from = $5, newest_revision = greatest(newest_revision, $5))"
QUORATE_ACCEPTED_ROWS_SQL " AND partition = $2";
// clang-format on

void append(std::vector<statement>& out, std::vector<statement> more) {
  std::move(more.begin(), more.end(), std::back_inserter(out));
}

/// Creates no witness for an `established` mark, because a missing witness shows a loss.
std::vector<statement> raise_marks(const std::string& set, const timeline& owner,
                                   export_marks marks, const export_marks& established) {
  export_marks first;
  for (auto& [id, mark] : marks) {
    mark.has_witness = true;
    if (established.count(id) == 0)
      first.emplace(id, mark);
  }
  const auto parameters = mark_parameters(set, owner, marks);
  return {{move_witnesses_sql, parameters},
          {create_witnesses_sql, mark_parameters(set, owner, first)},
          {record_marks_sql, parameters}};
}

} // namespace

std::vector<statement> export_steps::accept() const {
  const auto partitions = partition_array(request.partitions);
  revision newest{};
  for (const auto& row : request.rows)
    newest = std::max(newest, row.modified);
  return {
    {lock_sql, {text(set), partitions}},
    {accept_sql, mark_parameters(set, request.owner, request.required,
                                 {number(request.id), partitions, number(request.read_at.value)})},
    {record_use_sql, {text(set), number(newest.value)}}};
}

/// A mark expires after the retention, counted from the time when a store last required it.
std::vector<statement> export_steps::prune() const {
  if (!request.retention_ms)
    return {};
  const auto retention = number(*request.retention_ms);
  return {{record_marks_sql, mark_parameters(set, request.owner, request.required)},
          {prune_marks_sql, {text(set), retention}},
          {prune_rows_sql, {text(set), retention, number(pruned_rows_max)}}};
}

std::vector<statement> export_steps::write(const std::vector<state_row>& rows) const {
  if (rows.empty())
    return {};
  std::vector<array_builder> columns;
  for (const auto type :
       {sql_bytea, sql_text, sql_bigint, sql_bigint, sql_bigint, sql_text, sql_bytea, sql_text})
    columns.emplace_back(type);
  for (const auto& row : rows) {
    auto column = columns.begin();
    (column++)->add(row.key);
    (column++)->add(text_or_null(row.key));
    (column++)->add(partition_of(row.key));
    (column++)->add(row.modified.value);
    (column++)->add(row.created.value);
    (column++)->add(text_or_null(row.type));
    (column++)->add(row.state.view());
    column->add(row.json);
  }
  std::vector<statement> out{{write_rows_sql, {text(set)}}};
  for (const auto& column : columns)
    out.front().parameters.push_back(column.build());
  return out;
}

std::vector<statement> export_steps::mark(const std::vector<std::uint32_t>& partitions) const {
  if (partitions.empty())
    return {};
  export_marks marks;
  for (const auto partition : partitions)
    marks[{partition, request.session}] = {request.sequence};
  auto out = raise_marks(set, request.owner, marks, request.required);
  out.push_back({QUORATE_SELECT_MARKS_SQL " WHERE " QUORATE_IS_ACCEPTED_SQL,
                 mark_parameters(set, request.owner, marks)});
  return out;
}

std::vector<statement> export_steps::verify() const {
  if (request.keys_to_verify.empty())
    return {};
  auto parameters = key_parameters(request.keys_to_verify);
  parameters.insert(parameters.begin(), text(set));
  return {{verify_rows_sql, std::move(parameters)},
          {"SELECT 'time', (extract(epoch FROM now()) * 1000)::bigint"}};
}

std::vector<statement> statements_of(const std::string& set, const export_request& request) {
  const export_steps steps{set, request};
  auto out = steps.accept();
  append(out, steps.write(request.rows));
  append(out, steps.prune());
  append(out, steps.mark({request.marked.begin(), request.marked.end()}));
  append(out, steps.verify());
  return out;
}

std::vector<statement> statements_of(const std::string& set, const bind_request& request) {
  std::set<std::uint32_t> all;
  for (std::uint32_t partition = 0; partition < partition_count; ++partition)
    all.insert(partition);
  const auto& binding = request.binding;
  const bool replaces = static_cast<bool>(request.expected.cluster);
  const bool adopts = request.change == row_change::adopt;
  const auto as_of = number(request.as_of.value);
  std::vector<statement> out{
    {lock_sql, {text(set), partition_array(all)}},
    {replaces ? replace_binding_sql : create_binding_sql,
     {text(set), text(to_string(binding.owner.cluster)), number(binding.owner.generation),
      number(binding.id), text(to_string(binding.former_cluster)),
      number(binding.former_revision.value),
      replaces ? text(to_string(request.expected.cluster)) : partition_array(all),
      number(replaces ? request.expected.generation : std::uint64_t{adopts})}}};
  if (const auto& audited = request.audited_witnesses; replaces)
    out.back().parameters.push_back(number(audited ? *audited + 1 : 0));
  if (request.change == row_change::roll_back)
    for (const auto* sql : rollback_sql)
      out.push_back({sql, {text(set), as_of}});
  if (adopts)
    for (const auto* sql : adoption_sql)
      out.push_back({sql, {text(set), number(adopted_revision.value)}});
  if (request.change != row_change::none)
    out.push_back({lower_witnesses_sql, {text(set), adopts ? number(0) : as_of}});
  out.push_back({relabel_witnesses_sql, mark_parameters(set, binding.owner, {})});
  append(out, raise_marks(set, binding.owner, request.assumed, {}));
  for (const auto& [partition, baseline] : request.baselines) {
    out.push_back({prune_restored_rows_sql, {text(set), number(partition)}});
    out.push_back(
      {set_baseline_sql,
       {text(set), number(partition), number(baseline.count), number(baseline.checksum), as_of}});
  }
  append(out, statements_of(set, binding_query{}));
  out.push_back(select_foreign_witnesses(set, binding.owner));
  return out;
}

} // namespace quorate::postgres
