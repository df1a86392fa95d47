// Nodes that found their cluster together, with faults from the first moment on: crashes, cuts,
// lost disks, lists that differ, operators who found by force.
//
// Whoever leads serves clients, so these promises are looked at when somebody leads:
// - never two clusters: none serves clients while a disk has the log of another one that did;
// - nobody serves clients before a majority of the members has the first entry.
#pragma once

#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/runner/trace.hpp"

#include <cstdint>

namespace quorate::sim {

/// Throws `violation`, or `stall` if they aren't one cluster in the end.
void simulate_bootstrap(std::uint64_t seed, trace& lines, coverage& situations);

} // namespace quorate::sim
