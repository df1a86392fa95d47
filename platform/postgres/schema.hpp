// Finds, creates and migrates the tables. docs/postgres-operations.md describes them.
//
// Thread safety: functions without shared state.
#pragma once

#include "platform/postgres/connection.hpp"

#include <cstdint>
#include <string>

namespace quorate::postgres {

enum class table_format : std::uint8_t {
  none,
  first, ///< As release 0.5.0 creates the tables. Loads work; other requests need a migration.
  current,
};

result<table_format> read_format(connection& link);
/// Creates the tables, or migrates them from `found`.
result<void> migrate(connection& link, table_format found);
/// Builds the index for a `reminder_query`, unless it exists or the role doesn't own the table.
/// Only a partitioned table blocks exports meanwhile.
result<void> create_reminder_index(connection& link);

/// Fails if the tables are in a later schema of the search path, unless `cluster` already uses
/// them.
result<void> check_current_schema(connection& link, const std::string& cluster);
/// Fails while a subscription writes to the states, because it could overwrite an evicted state.
result<void> check_no_subscription(connection& link);

} // namespace quorate::postgres
