// A queue with its processes, jobs, a schedule and drawn faults: what all of them may not break.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace quorate::jobs {

/// Plays it, and returns everything that was wrong, a sentence each.
std::vector<std::string> play_queue(std::uint64_t seed);

} // namespace quorate::jobs
