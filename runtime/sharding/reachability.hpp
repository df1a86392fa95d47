// Decides from the callers' reports which owners lose their shards for being unreachable.
//
// Thread safety: a pure function.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace quorate::sharding {

/// How a caller reaches a process.
enum class route_kind : std::uint8_t { direct, relayed, none };

/// For each caller, the processes to which it can't connect.
using unreachable_reports = std::map<std::string, std::map<std::string, route_kind>>;

/// Returns the owners to treat as unreachable: those with the most reports, but at most half of
/// `owners`. A caller that reports more than half of the owners is ignored, because its own network
/// is probably at fault. A single report with a relay is ignored too, because only one link is cut.
std::set<std::string> unreachable_owners(const unreachable_reports& reports,
                                         const std::set<std::string>& owners);

} // namespace quorate::sharding
