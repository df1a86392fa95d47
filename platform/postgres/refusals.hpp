// Exports a batch in which an index, a constraint or a trigger of the database's user refuses rows.
//
// Thread safety: a function without shared state.
#pragma once

#include "platform/postgres/statements.hpp"

namespace quorate::postgres {

/// Finds the refused rows by bisection with savepoints, and commits all other rows.
result<durable::database_reply> export_with_refusals(connection& link, const export_steps& steps);

} // namespace quorate::postgres
