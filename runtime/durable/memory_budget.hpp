// Decides how much memory the durable entities of a process may use, and divides that budget among
// the process's sets (ADR 55).
#pragma once

#include <cstdint>
#include <vector>

namespace quorate::durable {

/// The estimated memory of one set in one process.
struct memory_use {
  std::uint64_t entity_bytes = 0; ///< The idle, busy and loading entities, with their rows.
  std::uint64_t agenda_bytes = 0; ///< Counts against the budget, but can't be released.
};

struct process_memory {
  std::uint64_t limit_bytes = 0;    ///< What the machine or container allows.
  std::uint64_t resident_bytes = 0; ///< Includes the store, the sets and the service's own memory.
};

/// Returns the limit for the `entity_bytes` of each set. Together, the sets get what the rest of
/// the process leaves of seven eighths of its limit, but at least a sixteenth of that limit. A set
/// that needs less than an equal share leaves the remainder to the others. O(sets log sets).
std::vector<std::uint64_t> memory_shares(const process_memory& process,
                                         const std::vector<memory_use>& sets);

} // namespace quorate::durable
