// The SQL of each `durable::database_request`. docs/postgres.md describes the tables.
//
// Thread safety: functions without shared state.
#pragma once

#include "runtime/client/durable/database/entity_database.hpp"

#include <cstdint>
#include <string>
#include <vector>

#include "postgres/connection.hpp"

namespace quorate::postgres {

inline constexpr std::uint64_t table_format = 1;

/// Returns the statements that create the missing tables.
std::vector<statement> schema_statements();

/// Returns the transaction of a request. `read_reply` takes the rows of its last statement.
std::vector<statement> statements_of(const std::string& set,
                                     const durable::database_request& request);
durable::database_reply read_reply(const durable::database_request& request, const row_set& rows);

} // namespace quorate::postgres
