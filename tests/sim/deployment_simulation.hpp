// A platform that stops processes by signal, and knows nothing about votes. It deletes the disk of
// each retired process that exits without an error. The policy has its default timeouts.
//
// - Blue-green: no process exits with a vote, even if one process crashes during the hand-overs.
//   Without a crash, each worker knows a running member afterwards.
// - Instance refresh: each new process gets a vote within a minute.
// - Rolling restart: no node drops its log.
// - Full stop: all processes exit promptly, and without an error.
//
// Thread safety: none. Errors: a failed check throws a `violation`.
#pragma once

#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/runner/trace.hpp"

#include <cstdint>

namespace quorate::sim {

void simulate_deployment(std::uint64_t seed, trace& lines, coverage& situations);

} // namespace quorate::sim
