// Two fields of a node's status that release 0.2.0 has as rows of its counters: `waits_for` and
// `serves`. Programs and nodes of that release look for the rows, and say nothing else. So every
// status has them, made here from the fields, and they are read here where the fields are missing.
// Nobody else looks at these rows.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/status.hpp"

namespace quorate::base {

/// Adds the rows to the counters.
void add_legacy_counter_rows(node_status& status);

/// Fills the fields of a status that has the rows only.
void read_legacy_counter_rows(node_status& x);

} // namespace quorate::base
