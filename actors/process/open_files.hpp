// How many files this process may open, and how many it has open.
//
// Thread safety: free functions without shared state.
#pragma once

#include <cstddef>

namespace quorate::api {

/// Returns the soft limit on open files, or `SIZE_MAX` if unlimited.
std::size_t open_file_limit();

/// Counts the open files. Returns 0 if a cheap probe suggests fewer than a quarter of `limit`.
std::size_t count_open_files(std::size_t limit);

} // namespace quorate::api
