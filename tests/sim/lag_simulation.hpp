// One follower permanently stops applying the cluster's entries. Whatever the cause, the follower
// must end its watches and turn unready. Unless its data has diverged, it must also lose its vote
// to the spare. The other members must stay ready.
//
// Thread safety: none. Errors: a failed check throws a `violation`.
#pragma once

#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/runner/trace.hpp"

#include <cstdint>

namespace quorate::sim {

void simulate_lagging_follower(std::uint64_t seed, trace& lines, coverage& situations);

} // namespace quorate::sim
