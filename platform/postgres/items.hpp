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
// Thread safety: functions without shared state.
#pragma once

#include "platform/postgres/connection.hpp"
#include "runtime/durable/sql/item_database.hpp"

#include <cstdint>
#include <string>

/// The column `item` for the name `n`. No row has such a long name, but an idempotency key may.
#define QUORATE_ITEM_SQL                                                                           \
  "CASE WHEN length(n) > 1800 THEN substr(n, 1, 1800) || sha256(n) ELSE coalesce(n, '') END"
#define QUORATE_NOW_MS_SQL "(SELECT (date_part('epoch', now()) * 1000)::bigint)"

namespace quorate::postgres {

/// Returns the value of the column `kind`. That of a position is `p`.
inline const char* kind_letter(durable::sql::item_kind kind) {
  constexpr const char* letters[]{"s", "m", "r", "y"};
  return letters[static_cast<std::size_t>(kind) - 1];
}

/// Returns the `bytes` of a position. Its `id` is the shard's number in two bytes.
std::string encode_position(const durable::sql::stored_position& stored);

result<bool> has_items_table(connection& link);

/// All of these except the binding require the table.
result<durable::sql::item_reply> run_items(connection& link, const std::string& set,
                                           const durable::sql::read_request& request);
result<durable::sql::item_reply> run_items(connection& link, const std::string& set,
                                           const durable::sql::check_request& request);
result<durable::sql::item_reply> run_items(connection& link, const std::string& set,
                                           const durable::sql::apply_request& request);
result<durable::sql::item_reply> run_items(connection& link, const std::string& set,
                                           const durable::sql::bind_request& request);

} // namespace quorate::postgres
