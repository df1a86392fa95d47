// The `entity` subcommands for a set with a database, and the option that names the database.
#pragma once

#include "apps/quorate/command/call.hpp"

#include <memory>

namespace quorate::app {

option database_option();
/// Returns null unless `--postgres` or its environment variable is set. Errors: `invalid_argument`.
result<std::shared_ptr<entity_database>> open_named_database(const call& context);

/// Reports the error of a rewrite, an export or an import, with advice.
int fail_bulk_operation(call& context, const error& reason);

void add_entity_database_verbs(verb_table& table);

} // namespace quorate::app
