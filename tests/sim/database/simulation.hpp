// Simulates a set of durable entities with a database. Hosts crash, lose shards, lack the database
// or have the wrong one. The database fails, and its administrator restores, truncates and replaces
// it. An operator removes entities, detaches the set, and loses or restores the store.
//
// The store is a single replica, so that it can be restored. The durable workload of `quorate_sim`
// runs the database on a whole cluster, with reminders and messages.
#pragma once

#include "tests/sim/database/stores.hpp"

#include <cstdint>

namespace quorate::sim {

/// With `state`, the seeds of known faults draw the same events as when they found those faults.
enum class entity_parts : std::uint8_t { state, all };

/// Runs one seed. Throws `violation`.
void simulate_database(std::uint64_t seed, trace& lines, database_coverage& situations,
                       entity_parts parts = entity_parts::all);

} // namespace quorate::sim
