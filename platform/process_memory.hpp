// Determines how much memory this process uses, and may use before the kernel kills or throttles
// it.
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

/// Like `process_memory_limit_bytes`, but also respects `ulimit -d` and `ulimit -v`.
std::optional<std::uint64_t> usable_memory_bytes();

/// Returns the resident memory without mapped files, or nullopt if unknown.
std::optional<std::uint64_t> resident_memory_bytes();

/// Returns how much more memory the process may allocate, or nullopt if unknown. `limit_bytes` is
/// the result of `process_memory_limit_bytes`.
std::optional<std::uint64_t> free_memory_bytes(std::optional<std::uint64_t> limit_bytes);

/// Makes the calling thread's next allocations come from the allocator's preferred pages, instead
/// of from recently freed memory. Does nothing unless the allocator is jemalloc.
void flush_allocator_cache() noexcept;

} // namespace quorate::platform
