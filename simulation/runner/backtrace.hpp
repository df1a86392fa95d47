// Names the frames of a child's backtrace. The parent has the same code at the same addresses.
#pragma once

#include <string>
#include <vector>

namespace quorate::simulated {

/// Returns a line per frame, except those of the simulation and of `std::function`. Uses
/// `addr2line` if it is installed.
std::vector<std::string> describe_frames(const std::vector<void*>& frames);

} // namespace quorate::simulated
