// In all statements, $1 is the set. The tables of release 0.5.0 lack some columns of
// `quorate_partitions`, so those are read through JSON.
#include "platform/postgres/former_tables.hpp"

#include "platform/postgres/items.hpp"

#include <charconv>

namespace quorate::postgres {

namespace {

namespace former = durable::former;

// clang-format off
/// A *witness* is a row with the revision 0. Its `id` is this prefix, the partition, the session and the
/// sequence number of an export. Its `long_id` is the set's newest revision as of that export.
#define QUORATE_WITNESS_SQL "decode('006d61726b', 'hex')"
#define QUORATE_LATER_COLUMN_SQL(name) "coalesce((to_jsonb(p)->>'" name "')::bigint, 0)"

constexpr const char* former_binding_sql = R"(
SELECT cluster, generation, attachment, former_cluster, former_revision,
       greatest(max()" QUORATE_LATER_COLUMN_SQL("newest_revision") R"(),
                (SELECT max(('x' || encode(long_id, 'hex'))::bit(64)::bigint) FROM quorate_states
                 WHERE entity_set = $1 AND id > )" QUORATE_WITNESS_SQL R"( AND id < decode('006d61726c', 'hex') AND revision = 0)),
       greatest(0, extract(epoch FROM now() - max(used_at)) * 1000)::bigint
FROM quorate_partitions p WHERE entity_set = $1 GROUP BY 1, 2, 3, 4, 5)";

constexpr const char* former_rows_sql = R"(
SELECT EXISTS (SELECT 1 FROM quorate_states WHERE entity_set = $1) OR EXISTS (SELECT 1 FROM quorate_superseded WHERE entity_set = $1))";

/// A restore creates the primary key after the last row, so an export counts only if that key exists.
constexpr const char* former_sequences_sql = R"(
SELECT m.partition, m.session, CASE WHEN has_witness = 1 THEN (
  SELECT substr(id, 16) FROM quorate_states w WHERE w.entity_set = $1 AND w.partition = m.partition
    AND id > prefix AND id < prefix || decode('ff', 'hex') ORDER BY id DESC LIMIT 1)
ELSE (
  SELECT int8send(e.sequence) FROM quorate_exports e WHERE (e.entity_set, e.partition, e.session) = ($1, m.partition, m.session))
END
FROM unnest($2, $3, $4) AS m (partition, session, has_witness),
  LATERAL (SELECT )" QUORATE_WITNESS_SQL R"( || int2send(m.partition::smallint) || int8send(m.session) AS prefix) AS witness
WHERE EXISTS (SELECT 1 FROM pg_index WHERE indrelid = 'quorate_states'::regclass AND indisunique))";

constexpr const char* former_sums_sql = R"(
SELECT partition, count(*),
       (sum(('x' || encode(substr(sha256(id || int8send(revision) || bytes), 1, 4), 'hex'))::bit(32)::bigint) % 4294967296)::bigint
FROM (SELECT id, partition, revision, bytes FROM quorate_states WHERE entity_set = $1 AND bytes IS NOT NULL
      UNION ALL
      SELECT id, partition, revision, bytes FROM quorate_superseded WHERE entity_set = $1) AS versions
  LEFT JOIN (SELECT )" QUORATE_ID_SQL("k") R"( AS id, created FROM unnest($3, $4) AS r (k, created)) AS residents USING (id)
WHERE revision <= $2 AND (created IS NULL OR revision < created) GROUP BY partition)";

/// `counted_at` equals `used_at` until release 0.5.0, which sets only `used_at`, uses the partition.
constexpr const char* former_partitions_sql = "SELECT partition, "
  QUORATE_LATER_COLUMN_SQL("pruned_count") " + " QUORATE_LATER_COLUMN_SQL("baseline_count") ", "
  QUORATE_LATER_COLUMN_SQL("pruned_checksum") " + " QUORATE_LATER_COLUMN_SQL("baseline_checksum") R"(,
       CASE WHEN (to_jsonb(p)->>'counted_at')::timestamptz = used_at THEN (to_jsonb(p)->>'audited_from')::bigint END,
       pruned_revision
FROM quorate_partitions p WHERE entity_set = $1)";

/// An evicted row that a newer row has replaced is in `quorate_superseded`.
constexpr const char* former_page_sql = R"(
SELECT id, k, bytes FROM (
  SELECT *, sum(coalesce(octet_length(bytes), 0)) OVER (ORDER BY id ROWS UNBOUNDED PRECEDING) AS size
  FROM (SELECT id, coalesce(long_id, id) AS k, coalesce(
          (SELECT bytes FROM quorate_superseded o
           WHERE o.entity_set = $1 AND o.id = s.id AND o.revision <= $3 AND superseded_by > $3 ORDER BY o.revision DESC LIMIT 1),
          CASE WHEN revision <= $3 THEN bytes END) AS bytes
        FROM quorate_states s WHERE entity_set = $1 AND id > $2 AND revision > 0 ORDER BY id LIMIT $4) AS page) AS sized
WHERE size - coalesce(octet_length(bytes), 0) < 4194304 ORDER BY id)";
// clang-format on

fingerprint parse_fingerprint(std::string_view digits) {
  fingerprint out;
  if (digits.size() == 32) {
    std::from_chars(digits.data(), digits.data() + 16, out.high, 16);
    std::from_chars(digits.data() + 16, digits.data() + 32, out.low, 16);
  }
  return out;
}

result<former::reply> run_former(connection& link, const std::string& set,
                                 const former::binding_query&) {
  const auto found = link.run({{former_rows_sql, {text(set)}}, {former_binding_sql, {text(set)}}});
  if (!found)
    return found.error();
  former::reply out{.has_rows = found->front().number_at(0, 0) != 0};
  if (const auto& rows = found->back(); rows.size() != 0)
    out.binding = {parse_fingerprint(rows.bytes_at(0, 0)),
                   rows.number_at(0, 1),
                   rows.number_at(0, 2),
                   parse_fingerprint(rows.bytes_at(0, 3)),
                   revision{rows.number_at(0, 4)},
                   revision{rows.number_at(0, 5)},
                   rows.number_at(0, 6)};
  return out;
}

result<former::reply> run_former(connection& link, const std::string& set,
                                 const former::audit_request& request) {
  const auto found = link.run(
    {{"SELECT set_config('enable_nestloop', 'off', true)"}, // A table that has just been restored
                                                            // has no statistics.
     {former_sequences_sql,
      {text(set), column_of(sql_bigint, request.marks, [](const auto& x) { return x.first.first; }),
       column_of(sql_bigint, request.marks, [](const auto& x) { return x.first.second; }),
       column_of(sql_bigint, request.marks,
                 [](const auto& x) { return x.second.has_witness ? 1U : 0U; })}},
     {former_sums_sql,
      {text(set), number(request.as_of.value),
       column_of(sql_bytea, request.residents,
                 [](const auto& x) { return std::string_view{x.first}; }),
       column_of(sql_bigint, request.residents, [](const auto& x) { return x.second.value; })}},
     {former_partitions_sql, {text(set)}}},
    work::scan);
  if (!found)
    return found.error();
  former::reply out;
  const auto low_bits = [](std::uint64_t x) { return static_cast<std::uint32_t>(x); };
  const auto& sequences = found->at(1);
  for (int row = 0; row < sequences.size(); ++row)
    out.sequences[{low_bits(sequences.number_at(row, 0)),
                   sequences.number_at(row, 1)}] = sequences.number_at(row, 2);
  for (const auto& sums : *found | std::views::drop(2))
    for (int row = 0; row < sums.size(); ++row) {
      auto& evicted = out.audits[low_bits(sums.number_at(row, 0))].evicted;
      evicted = evicted
                + former::row_digest{sums.number_at(row, 1), low_bits(sums.number_at(row, 2))};
    }
  const auto& partitions = found->at(3);
  for (int row = 0; row < partitions.size(); ++row) {
    auto& audit = out.audits[low_bits(partitions.number_at(row, 0))];
    if (!partitions.bytes_at(row, 3).empty())
      audit.audited_from = revision{partitions.number_at(row, 3)};
    audit.pruned_revision = revision{partitions.number_at(row, 4)};
  }
  return out;
}

result<former::reply> run_former(connection& link, const std::string& set,
                                 const former::page_request& request) {
  const auto found = link.run({{former_page_sql,
                                {text(set), bytes(request.cursor), number(request.as_of.value),
                                 number(former::page_rows_max)}}});
  if (!found)
    return found.error();
  former::reply out;
  const auto& rows = found->front();
  for (int row = 0; row < rows.size(); ++row) {
    out.rows.push_back(
      {std::string{rows.bytes_at(row, 1)}, shared_bytes::copy_of(rows.bytes_at(row, 2))});
    out.cursor = rows.bytes_at(row, 0);
  }
  return out;
}

} // namespace

/// Only a `binding_query` finds nothing without the tables. Other requests fail if they have
/// vanished.
result<former::reply> read_former_tables(connection& link, const std::string& set,
                                         const former::request& request) {
  if (std::holds_alternative<former::binding_query>(request)) {
    const auto table = link.run({{"SELECT to_regclass('quorate_states') IS NOT NULL"}});
    if (!table || table->front().number_at(0, 0) == 0)
      return table ? result<former::reply>{former::reply{}} : table.error();
  }
  return std::visit([&](const auto& x) { return run_former(link, set, x); }, request);
}

} // namespace quorate::postgres
