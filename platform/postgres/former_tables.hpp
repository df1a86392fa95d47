// Reads the tables of the releases 0.5.0 to 0.7.0, for their conversion. It never changes them.
//
// Thread safety: functions without shared state.
#pragma once

#include "platform/postgres/connection.hpp"
#include "runtime/durable/database/former_tables.hpp"

#include <string>

namespace quorate::postgres {

result<durable::former::reply> read_former_tables(connection& link, const std::string& set,
                                                  const durable::former::request& request);

} // namespace quorate::postgres
