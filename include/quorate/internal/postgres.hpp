// The schema of the database, for `quorate entity ddl`.
#pragma once

#include <quorate/export.hpp>

#include <string>

namespace quorate::postgres {

/// Returns the SQL script that creates the table and the views in the current schema. Hosts do
/// the same if their role may.
QUORATE_EXPORT std::string ddl();

} // namespace quorate::postgres
