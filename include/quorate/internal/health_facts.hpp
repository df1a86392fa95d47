// The input of `assess_health` when the cluster is unavailable.
#pragma once

#include <quorate/export.hpp>
#include <quorate/health.hpp>
#include <quorate/result.hpp>

namespace quorate {

/// Returns the facts of a cluster whose leader can't be queried.
QUORATE_EXPORT health_facts unknown_health_facts(const error& cause);

} // namespace quorate
