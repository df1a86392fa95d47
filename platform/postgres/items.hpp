// Executes the requests of a set in SQL on the table `quorate_items` (ADR 64).
//
// In all statements, $1 is the set. A correlated subquery and ON CONFLICT are lookups by the
// primary key, whatever the statistics of a growing table say; a join or `id = ANY(...)` may be a
// scan.
//
// An item has one live row, whose `version` is the last column of the primary key. One update in
// four raises the version, and lookups take the highest. So they pass few of the dead rows that a
// dump's snapshot keeps, and most updates still leave the indexes alone.
//
// Citus runs such subqueries only in a statement with a constant bucket. So there each shard gets
// its own statement, whose $2 is that bucket. Otherwise $2 is NULL.
//
// Thread safety: functions without shared state.
#pragma once

#include "platform/postgres/connection.hpp"
#include "runtime/durable/sql/item_database.hpp"

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <ranges>
#include <string>
#include <vector>

/// The column `id` for an entity's key. An entry of a B-tree is too small for the longest keys.
#define QUORATE_ID_SQL(k)                                                                          \
  "CASE WHEN length(" k ") <= 512 THEN " k " ELSE substr(" k ", 1, 512) || sha256(" k ") END"
/// The column `item` for a name. No row has such a long name, but an idempotency key may.
#define QUORATE_ITEM_SQL(n)                                                                        \
  "CASE WHEN length(" n ") > 1800 THEN substr(" n ", 1, 1800) || sha256(" n ") ELSE coalesce(" n   \
  ", '') END"
#define QUORATE_NOW_MS_SQL "(SELECT (date_part('epoch', now()) * 1000)::bigint)"

namespace quorate::postgres {

/// The `version` of a position is its offset, divided by this size of about four small records.
inline constexpr std::uint64_t bytes_per_version = 2'048;

inline constexpr std::uint32_t buckets_per_shard = 512;

/// Returns the column `bucket`. Citus divides the range of `hashint2` into 64 parts, and each
/// shard's bucket is in the part of the same number. Hashing the shards' numbers would load workers
/// unevenly.
inline std::uint32_t bucket_of(std::uint32_t shard) {
  constexpr std::array<std::uint16_t, durable::sql::set_shard_count> offsets{
    60,  76, 45,  61,  28, 94, 68,  28,  4,   82,  68, 141, 63,  84,  107, 52,
    220, 37, 49,  70,  93, 47, 36,  196, 107, 17,  67, 1,   4,   23,  5,   294,
    6,   31, 121, 210, 10, 73, 171, 59,  102, 91,  1,  44,  160, 398, 305, 2,
    48,  81, 39,  54,  68, 0,  171, 13,  81,  139, 51, 204, 25,  23,  28,  143};
  return shard * buckets_per_shard + offsets.at(shard);
}

/// Returns the value of the column `kind`. That of a position is `p`.
inline const char* kind_letter(durable::sql::item_kind kind) {
  constexpr const char* letters[]{"s", "m", "r", "y"};
  return letters[static_cast<std::size_t>(kind) - 1];
}

/// Returns the `bytes` of a position. Its `id` is the bucket in two bytes.
std::string encode_position(const durable::sql::stored_position& stored);

/// Returns an array with one element for each of the `rows`.
template <class Rows, class Field>
parameter column_of(sql_type type, const Rows& rows, Field field) {
  array_builder out{type};
  for (const auto& row : rows)
    out.add(std::invoke(field, row));
  return out.build();
}

/// The rows of one set. The table must exist.
struct item_table {
  connection& link;
  const std::string& set;
  bool is_distributed = false;

  /// Calls `add` with $2 and some of the `elements`: once for all of them, or once for each shard.
  template <class Element, class ShardOf, class Add>
  void for_each_statement(const std::vector<Element>& elements, ShardOf shard_of, Add add) const {
    if (elements.empty())
      return;
    if (!is_distributed)
      return add(null_number(), elements);
    std::map<std::uint32_t, std::vector<Element>> by_shard;
    for (const auto& each : elements)
      by_shard[shard_of(each)].push_back(each);
    for (const auto& [shard, part] : by_shard)
      add(number(bucket_of(shard)), part);
  }
  /// Like `connection::run`. Citus needs an explicit transaction block.
  result<std::vector<row_set>> run(std::vector<statement> statements,
                                   work kind = work::lookup) const;
};

result<durable::sql::item_reply> run_items(const item_table& table,
                                           const durable::sql::read_request& request);
result<durable::sql::item_reply> run_items(const item_table& table,
                                           const durable::sql::check_request& request);
result<durable::sql::item_reply> run_items(const item_table& table,
                                           const durable::sql::summary_request& request);
result<durable::sql::item_reply> run_items(const item_table& table,
                                           const durable::sql::apply_request& request);
result<durable::sql::item_reply> run_items(const item_table& table,
                                           const durable::sql::bind_request& request);

/// Returns the summary of a database that lacks the table.
result<durable::sql::item_reply> summarize_database(connection& link);
result<std::vector<std::string>> list_item_sets(connection& link);

} // namespace quorate::postgres
