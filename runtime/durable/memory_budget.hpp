// Decides how much memory the durable entities of a process may use, and divides that budget among
// the process's sets (ADR 55).
#pragma once

#include <cstdint>
#include <vector>

namespace quorate::durable {

struct process_memory {
  std::uint64_t limit_bytes = 0;    ///< The limit of the machine or container.
  std::uint64_t resident_bytes = 0; ///< Includes the store, the sets and the service's own memory.
};

/// Returns the limit for the entities of each set, given their estimated bytes. Together, the sets
/// get the part of seven eighths of the process's limit that the rest of the process leaves,
/// agendas included, but at least a sixteenth of that limit. A set that needs less than an equal
/// share leaves the remainder to the others. O(sets log sets).
std::vector<std::uint64_t> memory_shares(const process_memory& process,
                                         const std::vector<std::uint64_t>& sets);

} // namespace quorate::durable
