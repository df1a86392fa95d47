// Finds and creates the table of the items, and its views. docs/postgres.md describes them.
//
// Thread safety: functions without shared state.
#pragma once

#include "platform/postgres/connection.hpp"

#include <cstdint>
#include <vector>

namespace quorate::postgres {

struct table_layout {
  bool exists = false;
  /// If Citus distributes the table, the worker of each shard. Otherwise empty.
  std::vector<std::uint32_t> servers{};
};

result<table_layout> read_table_layout(connection& link);

/// Creates the table if it is missing. Otherwise lets the views drop the former tables when no set
/// needs those, if the role may. Fails if the tables are in a later schema of the search path.
result<void> prepare_schema(connection& link, const table_layout& found);

} // namespace quorate::postgres
