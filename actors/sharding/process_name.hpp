// Generates a default process name for sharding and queues.
#pragma once

#include <string>

namespace quorate::api {

/// Returns `given` if set. Otherwise returns the host name with a random suffix, because a host may
/// run several processes.
std::string process_name_or_default(const std::string& given);

} // namespace quorate::api
