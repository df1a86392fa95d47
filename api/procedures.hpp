// Users' procedures as a node runs them.
#pragma once

#include "quorate/procedure.hpp"
#include "runtime/procedures/catalog.hpp"

#include <memory>
#include <set>
#include <string>

namespace quorate::api {

/// Each is timed, and returns whatever the user's function does. Null if there are none.
std::shared_ptr<const procedures::table> wrap_procedures(const procedure_table& all);

std::set<std::string> names_without_retry(const procedure_table& all);

} // namespace quorate::api
