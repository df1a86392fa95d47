// The parts that several statements share.
//
// In all statements, $1 is the set. The first column of a result names the kind of its row for
// `read_results`. A LATERAL subquery with a LIMIT, and `id = ANY(ARRAY(...))`, are lookups by the
// primary key, whatever the statistics of a growing table say.
//
// Thread safety: constants, and functions without shared state.
#pragma once

#include "platform/postgres/connection.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/durable/database/entity_database.hpp"

#include <set>
#include <string>
#include <vector>

// clang-format off

/// The `id` of the key `k`. An entry of a B-tree is too small for the longest keys.
#define QUORATE_ID_SQL "CASE WHEN length(k) <= 512 THEN k ELSE substr(k, 1, 512) || sha256(k) END"

/// The rows of the keys in `key_parameters`.
#define QUORATE_KEYED_ROWS_SQL(parameters)                                                         \
  "unnest(" parameters ") AS wanted (k, partition), "                                              \
  "LATERAL (SELECT id, bytes, revision FROM quorate_states s "                                     \
  "         WHERE (s.entity_set, s.id, s.partition) = ($1, " QUORATE_ID_SQL ", wanted.partition) " \
  "         LIMIT 1) AS found"

#define QUORATE_CHECKSUM_SQL                                                                       \
  "('x' || encode(substr(sha256(id || int8send(revision) || bytes), 1, 4), 'hex'))::bit(32)::bigint"

#define QUORATE_HAS_ROWS_SQL                                                                       \
  "(EXISTS (SELECT FROM quorate_states WHERE entity_set = $1) "                                    \
  " OR EXISTS (SELECT FROM quorate_superseded WHERE entity_set = $1))"

/// The parts of `bytes` that row_value.hpp describes. The first byte of a due time is zero.
#define QUORATE_HAS_HEADER_SQL "substr(bytes, 1, 2) = decode('0001', 'hex')"
#define QUORATE_HAS_REMINDER_SQL "substr(bytes, 1, 3) = decode('000100', 'hex')"
#define QUORATE_DUE_TIME_SQL "substr(bytes, 3, 8)"
#define QUORATE_ROWS_FLAG_SQL "substr(bytes, 11, 1) <> decode('00', 'hex')"

/// Selects the index for a `reminder_query` from `pg_index`.
#define QUORATE_IS_REMINDER_INDEX_SQL                                                              \
  "indrelid = 'quorate_states'::regclass "                                                         \
  "AND indexrelid IN (SELECT oid FROM pg_class WHERE relname = 'quorate_reminders_by_time')"

/// `partition_audit::audited_from`, in a row of `quorate_partitions`.
#define QUORATE_AUDITED_FROM_SQL "CASE WHEN counted_at = used_at THEN audited_from END"

/// A witness has the revision 0, and its timeline as its `type`. Its `id` is this prefix of 15 bytes
/// for the mark `m`, and the sequence number. Each export moves the witness to a higher `id`, so a
/// backward scan finds it before the dead versions that an open snapshot keeps.
#define QUORATE_WITNESS_PREFIX_SQL                                                                 \
  "(decode('006d61726b', 'hex') || int2send(m.partition::smallint) || int8send(m.session))"
#define QUORATE_WITNESS_TYPE_SQL "('witness ' || $2 || '/' || $3)"

/// Selects all witnesses. The `long_id` of a witness holds the set's newest revision as of its export.
#define QUORATE_IS_WITNESS_SQL                                                                     \
  "id > decode('006d61726b', 'hex') AND id < decode('006d61726c', 'hex') AND revision = 0"

/// `database_reply::foreign_witnesses`, for the timeline in $2 and $3.
#define QUORATE_FOREIGN_WITNESSES_SQL                                                              \
  "(SELECT coalesce(sum(1 + abs(hashtext(encode(id, 'hex') || type)::bigint)), 0)::bigint "        \
  " FROM quorate_states WHERE entity_set = $1 AND " QUORATE_IS_WITNESS_SQL                         \
  "   AND type <> " QUORATE_WITNESS_TYPE_SQL ")"

/// The marks in `mark_parameters`.
#define QUORATE_MARKS_SQL "unnest($4, $5, $6, $7) AS m (partition, session, sequence, has_witness)"

/// The database's sequence number for the mark `m` as eight bytes, or NULL. A restore creates the
/// primary key after the last row, so a witness counts only if that key exists.
#define QUORATE_REACHED_SQL                                                                        \
  "CASE WHEN NOT EXISTS (SELECT FROM pg_index "                                                    \
  "                      WHERE indrelid = 'quorate_states'::regclass AND indisunique) THEN NULL "  \
  "WHEN m.has_witness = 1 THEN ( "                                                                 \
  "  SELECT CASE WHEN $2 = '' OR type = " QUORATE_WITNESS_TYPE_SQL " THEN substr(id, 16) END "     \
  "  FROM quorate_states w WHERE w.entity_set = $1 AND w.partition = m.partition "                 \
  "    AND id > " QUORATE_WITNESS_PREFIX_SQL                                                       \
  "    AND id < " QUORATE_WITNESS_PREFIX_SQL " || decode('ff', 'hex') "                            \
  "  ORDER BY id DESC LIMIT 1) "                                                                   \
  "WHEN (SELECT $2 = '' OR (cluster, generation) = ($2, $3) FROM quorate_partitions p "            \
  "      WHERE (p.entity_set, p.partition) = ($1, m.partition) LIMIT 1) THEN ( "                   \
  "  SELECT int8send(e.sequence) FROM quorate_exports e "                                          \
  "  WHERE (e.entity_set, e.partition, e.session) = ($1, m.partition, m.session) LIMIT 1) END"

#define QUORATE_SELECT_MARKS_SQL                                                                   \
  "SELECT 'mark', " QUORATE_REACHED_SQL ", NULL::bytea, partition, session, NULL::bytea "          \
  "FROM " QUORATE_MARKS_SQL

// clang-format on

namespace quorate::postgres {

/// Returns $1 to $7, and then `more`. A zero `owner` stands for any timeline.
inline std::vector<parameter> mark_parameters(const std::string& set,
                                              const durable::timeline& owner,
                                              const durable::export_marks& marks,
                                              const std::vector<parameter>& more = {}) {
  array_builder partitions{sql_bigint};
  array_builder sessions{sql_bigint};
  array_builder sequences{sql_bigint};
  array_builder witnesses{sql_bigint};
  for (const auto& [id, mark] : marks) {
    partitions.add(id.first);
    sessions.add(id.second);
    sequences.add(mark.sequence);
    witnesses.add(mark.has_witness ? 1U : 0U);
  }
  std::vector<parameter> out{text(set),
                             text(owner.cluster ? to_string(owner.cluster) : ""),
                             number(owner.generation),
                             partitions.build(),
                             sessions.build(),
                             sequences.build(),
                             witnesses.build()};
  out.insert(out.end(), more.begin(), more.end());
  return out;
}

inline statement select_foreign_witnesses(const std::string& set, const durable::timeline& owner) {
  return {"SELECT 'foreign', " QUORATE_FOREIGN_WITNESSES_SQL,
          {text(set), text(to_string(owner.cluster)), number(owner.generation)}};
}

/// Returns an empty value, for NULL, unless a column of the type `text` can hold the value.
inline std::string_view text_or_null(std::string_view value) {
  return base::is_utf8(value) && value.find('\0') == value.npos ? value : std::string_view{};
}

inline parameter partition_array(const std::set<std::uint32_t>& partitions) {
  array_builder out{sql_bigint};
  for (const auto partition : partitions)
    out.add(partition);
  return out.build();
}

/// Returns the keys, and their partitions.
inline std::vector<parameter> key_parameters(const std::vector<std::string>& keys) {
  array_builder names{sql_bytea};
  array_builder partitions{sql_bigint};
  for (const auto& key : keys) {
    names.add(key);
    partitions.add(durable::partition_of(key));
  }
  return {names.build(), partitions.build()};
}

} // namespace quorate::postgres
