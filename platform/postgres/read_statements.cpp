// The statements of loads, listings, binding queries and audits, and the results of all statements.
#include "platform/postgres/sql_fragments.hpp"
#include "platform/postgres/statements.hpp"

#include <charconv>

namespace quorate::postgres {

namespace {

using namespace durable;

// clang-format off
constexpr const char* load_sql = QUORATE_SELECT_MARKS_SQL R"(
UNION ALL
SELECT 'state', k, bytes, revision, NULL, NULL FROM )" QUORATE_KEYED_ROWS_SQL("$8, $9");

constexpr const char* page_sql = QUORATE_SELECT_MARKS_SQL R"(
UNION ALL
SELECT 'state', coalesce(long_id, id), bytes, revision, NULL, id
FROM (SELECT *, sum(length(bytes)) OVER (ORDER BY id) - coalesce(length(bytes), 0) AS earlier_bytes
      FROM (SELECT id, long_id, bytes, revision FROM quorate_states
            WHERE entity_set = $1 AND id > $8 AND revision > 0 ORDER BY id LIMIT 900) AS page) AS measured
WHERE coalesce(earlier_bytes, 0) < 4194304)";

constexpr const char* reminders_sql = R"(
SELECT 'reminder', coalesce(long_id, id), due, due || id
FROM (SELECT id, long_id, )" QUORATE_DUE_TIME_SQL R"( AS due FROM quorate_states
      WHERE entity_set = $1 AND partition = ANY($2) AND )" QUORATE_HAS_REMINDER_SQL R"() AS reminders
WHERE (due, id) > (substr($3, 1, 8), substr($3, 9)) AND due <= int8send($4)
ORDER BY due, id LIMIT $5)";

// Tables of format 1 lack the column `newest_revision`. The witnesses repeat that revision, because
// the two tables may have been restored from different dumps.
constexpr const char* binding_sql = R"(
SELECT 'binding', cluster, generation, attachment, former_cluster, former_revision, max(pruned_revision),
       greatest(max((to_jsonb(p)->>'newest_revision')::bigint),
                (SELECT max(('x' || encode(long_id, 'hex'))::bit(64)::bigint) FROM quorate_states
                 WHERE entity_set = $1 AND )" QUORATE_IS_WITNESS_SQL R"()),
       greatest(0, extract(epoch FROM now() - max(used_at)) * 1000)::bigint
FROM quorate_partitions p WHERE entity_set = $1 GROUP BY 2, 3, 4, 5, 6)";

constexpr const char* has_rows_sql = "SELECT 'rows' WHERE " QUORATE_HAS_ROWS_SQL;

// Neither a URL nor a dump of the tables can carry this comment.
constexpr const char* is_copy_sql = R"(
SELECT 'copy' FROM pg_database
WHERE datname = current_database() AND shobj_description(oid, 'pg_database') = 'quorate copy')";

// One snapshot covers all three tables, because exports move rows from one table to the next.
constexpr const char* audit_sql = R"(
SELECT 'sum', partition, count(*) FILTER (WHERE is_evicted),
       (sum()" QUORATE_CHECKSUM_SQL R"() FILTER (WHERE is_evicted) % 4294967296)::bigint,
       count(*) FILTER (WHERE is_current), count(*) FILTER (WHERE lacks_json),
       count(*) FILTER (WHERE has_header), count(*) FILTER (WHERE has_header AND )" QUORATE_ROWS_FLAG_SQL R"()
FROM (SELECT id, partition, revision, bytes, true AS is_current, state IS NULL AS lacks_json,
             )" QUORATE_HAS_HEADER_SQL R"( AS has_header
      FROM quorate_states WHERE entity_set = $1 AND bytes IS NOT NULL
      UNION ALL
      SELECT id, partition, revision, bytes, false, false, false FROM quorate_superseded WHERE entity_set = $1) AS versions
  LEFT JOIN (SELECT )" QUORATE_ID_SQL R"( AS id, created FROM unnest($3, $4) AS r (k, created)) AS residents USING (id),
  LATERAL (SELECT revision <= $2 AND (created IS NULL OR revision < created) AS is_evicted) AS status
GROUP BY partition
UNION ALL
SELECT 'baseline', partition, pruned_count, pruned_checksum, baseline_count, baseline_checksum,
       )" QUORATE_AUDITED_FROM_SQL R"(, pruned_revision
FROM quorate_partitions WHERE entity_set = $1)";

constexpr const char* newer_rows_sql = R"(
SELECT 'version', k, revision, 0::bigint
FROM (SELECT )" QUORATE_ID_SQL R"( AS id, k, modified FROM unnest($3, $4) AS r (k, modified)) AS residents
  JOIN quorate_states USING (id)
WHERE entity_set = $1 AND revision > modified AND revision <= $2)";
// clang-format on

fingerprint parse_fingerprint(std::string_view digits) {
  fingerprint out;
  if (digits.size() == 32) {
    std::from_chars(digits.data(), digits.data() + 16, out.high, 16);
    std::from_chars(digits.data() + 16, digits.data() + 32, out.low, 16);
  }
  return out;
}

void read_row(const row_set& rows, int row, database_reply& out) {
  const auto bytes_at = [&](int column) { return rows.bytes_at(row, column); };
  const auto number_at = [&](int column) { return rows.number_at(row, column); };
  const auto low_bits_at = [&](int column) {
    return static_cast<std::uint32_t>(number_at(column));
  };
  const auto add_evicted_rows = [&]() -> partition_audit& {
    auto& audit = out.audits[low_bits_at(1)];
    audit.evicted = audit.evicted + row_digest{number_at(2), low_bits_at(3)};
    return audit;
  };
  const auto kind = bytes_at(0);
  if (kind == "mark" && number_at(1) != 0) {
    out.marks[{low_bits_at(3), number_at(4)}] = number_at(1);
  } else if (kind == "state") {
    out.rows.push_back(
      {std::string{bytes_at(1)}, shared_bytes::copy_of(bytes_at(2)), revision{number_at(3)}});
    out.cursor = std::max(std::string_view{out.cursor}, bytes_at(5));
  } else if (kind == "reminder") {
    out.reminders.push_back({number_at(2), std::string{bytes_at(1)}});
    out.cursor = bytes_at(3);
  } else if (kind == "time") {
    out.wall_ms = number_at(1);
  } else if (kind == "copy") {
    out.is_copy = true;
  } else if (kind == "index") {
    out.has_reminder_index = true;
  } else if (kind == "version") {
    out.versions[std::string{bytes_at(1)}] = {revision{number_at(2)}, low_bits_at(3)};
  } else if (kind == "accepted") {
    out.accepted.insert(low_bits_at(1));
  } else if (kind == "pruned") {
    out.has_expired_rows |= number_at(1) >= pruned_rows_max;
  } else if (kind == "binding") {
    out.binding = {{parse_fingerprint(bytes_at(1)), number_at(2)},
                   number_at(3),
                   parse_fingerprint(bytes_at(4)),
                   revision{number_at(5)},
                   revision{number_at(6)},
                   revision{number_at(7)},
                   number_at(8)};
  } else if (kind == "foreign") {
    out.foreign_witnesses = number_at(1);
  } else if (kind == "rows") {
    out.has_rows = true;
  } else if (kind == "sum") {
    add_evicted_rows();
    out.states += number_at(4);
    out.states_without_json += number_at(5);
    out.states_with_header += number_at(6);
    out.states_with_rows += number_at(7);
  } else if (kind == "baseline") {
    auto& audit = add_evicted_rows();
    audit.baseline = {number_at(4), low_bits_at(5)};
    if (!bytes_at(6).empty())
      audit.audited_from = revision{number_at(6)};
    audit.pruned_revision = revision{number_at(7)};
  }
}

} // namespace

std::vector<statement> statements_of(const std::string& set, const load_request& request) {
  if (request.cursor)
    return {
      {page_sql, mark_parameters(set, request.owner, request.marks, {bytes(*request.cursor)})}};
  return {{load_sql,
           mark_parameters(set, request.owner, request.marks, key_parameters(request.keys)),
           "quorate_load"}};
}

/// Rows are written after the binding, so this order never finds a new set's rows without it.
std::vector<statement> statements_of(const std::string& set, const binding_query&) {
  return {{has_rows_sql, {text(set)}}, {binding_sql, {text(set)}}, {is_copy_sql}};
}

std::vector<statement> statements_of(const std::string& set, const reminder_query& request) {
  return {{reminders_sql,
           {text(set), partition_array(request.partitions), bytes(request.cursor),
            number(request.until_ms), number(request.limit)}}};
}

/// Follows `create_reminder_index`.
std::vector<statement> statements_of(const std::string&, const index_request&) {
  return {{"SELECT 'index' FROM pg_index WHERE " QUORATE_IS_REMINDER_INDEX_SQL " AND indisvalid"}};
}

std::vector<statement> statements_of(const std::string& set, const audit_request& request) {
  array_builder keys{sql_bytea};
  array_builder creations{sql_bigint};
  array_builder modifications{sql_bigint};
  for (const auto& [key, stored] : request.residents) {
    keys.add(key);
    creations.add(stored.created.value);
    modifications.add(stored.modified.value);
  }
  auto out = statements_of(set, binding_query{});
  out.push_back({QUORATE_SELECT_MARKS_SQL, mark_parameters(set, {}, request.marks)});
  out.push_back(select_foreign_witnesses(set, request.next_owner));
  // A table that has just been restored has no statistics.
  out.push_back({"SELECT set_config('enable_nestloop', 'off', true)"});
  const auto as_of = number(request.as_of.value);
  out.push_back({audit_sql, {text(set), as_of, keys.build(), creations.build()}});
  out.push_back({newer_rows_sql, {text(set), as_of, keys.build(), modifications.build()}});
  return out;
}

void read_results(const std::vector<row_set>& results, database_reply& reply) {
  for (const auto& rows : results)
    for (int row = 0; row < rows.size(); ++row)
      read_row(rows, row, reply);
}

} // namespace quorate::postgres
