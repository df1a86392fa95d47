// Loads time zones from the system's zoneinfo database.
#pragma once

#include "runtime/queues/time_zone.hpp"

#include <memory>
#include <string>

namespace quorate::api {

/// Loads and caches a zone such as `Europe/Berlin`. Returns null if it doesn't exist.
///
/// Thread safety: may be called from any thread.
std::shared_ptr<const queues::time_zone> find_time_zone(const std::string& name);

} // namespace quorate::api
