// Decides from the callers' reports which owners lose their shards for being unreachable.
//
// Thread safety: a pure function.
#pragma once

#include <map>
#include <set>
#include <string>

namespace quorate::sharding {

/// For each caller, the processes to which it can't connect.
using unreachable_reports = std::map<std::string, std::set<std::string>>;

/// Returns at most half of `owners`, preferring those with more reports. A caller that reports more
/// than half of the owners is ignored, because the fault is probably its own.
std::set<std::string> unreachable_owners(const unreachable_reports& reports,
                                         const std::set<std::string>& owners);

} // namespace quorate::sharding
