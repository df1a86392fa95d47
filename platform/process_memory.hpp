// Determines how much memory this process may use before the kernel kills it.
//
// Thread safety: free functions without shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::platform {

/// Returns the minimum of the physical memory and the limits of the process's cgroups (v1 or v2)
/// and their ancestors, or nullopt if unknown. `root` is prepended to all paths.
std::optional<std::uint64_t> process_memory_limit_bytes(const std::string& root = {});

} // namespace quorate::platform
