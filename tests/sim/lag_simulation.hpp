// One follower permanently stops applying entries, while it still hears its leader. Whatever the
// cause, the follower must end its watches, turn unready, and lose its vote to the spare. The other
// members must stay ready.
//
// Thread safety: none. Errors: a failed check throws a `violation`.
#pragma once

#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/runner/trace.hpp"

#include <cstdint>

namespace quorate::sim {

void simulate_lagging_follower(std::uint64_t seed, trace& lines, coverage& situations);

} // namespace quorate::sim
