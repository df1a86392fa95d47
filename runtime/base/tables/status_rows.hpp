// Compatibility with release 0.2.0, which sends and reads the status fields `waits_for` and
// `serves` only as counter rows. Every status therefore also carries the rows, and missing fields
// are filled from them. No other code reads these rows.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/status.hpp"

namespace quorate::base {

/// Appends `waits_for` and `serves` to the counters.
void add_legacy_counter_rows(node_status& status);

/// Fills `waits_for` and `serves` from the counter rows of an older node's status.
void read_legacy_counter_rows(node_status& x);

} // namespace quorate::base
