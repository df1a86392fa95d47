// Simulates a multi-node bootstrap with faults from the start: crashes, partitions, lost disks,
// differing node lists, and forced bootstraps.
//
// A cluster serves clients once it has a leader, so these invariants are checked at that moment:
// - no cluster serves clients while a disk holds the log of another cluster that has served
//   clients;
// - no node serves clients before a majority of the members has the first entry.
#pragma once

#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/runner/trace.hpp"

#include <cstdint>

namespace quorate::sim {

/// Runs one seed. Throws `violation`, or `stall` if the nodes don't converge to one cluster.
void simulate_bootstrap(std::uint64_t seed, trace& lines, coverage& situations);

} // namespace quorate::sim
