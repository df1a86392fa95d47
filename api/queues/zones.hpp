// Time zones as this machine has them.
#pragma once

#include "runtime/queues/time_zone.hpp"

#include <memory>
#include <string>

namespace quorate::api {

/// Reads the system's file of that name, which is like `Europe/Berlin`, and keeps it. Null: there
/// is none.
///
/// Thread safety: may be called from any thread.
std::shared_ptr<const queues::time_zone> find_zone(const std::string& name);

} // namespace quorate::api
