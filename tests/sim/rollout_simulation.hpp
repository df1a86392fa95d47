// An operator that restarts, upgrades or replaces the next server whenever all servers report
// ready, as an orchestrator does. It knows only the nodes' readiness, and there are no other
// faults. The checks:
// - A majority of the voters always runs, and no node halts.
// - A voter that was ready stays ready.
// - All nodes become ready again, and the cluster ends at its target, spread over the zones.
//
// Thread safety: none. Errors: a failed check throws a `violation`.
#pragma once

#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/runner/trace.hpp"

#include <cstdint>

namespace quorate::sim {

void simulate_rollout(std::uint64_t seed, trace& lines, coverage& situations);

} // namespace quorate::sim
