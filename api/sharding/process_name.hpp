// The name under which a process shares work, if nobody has given it one.
#pragma once

#include <string>

namespace quorate::api {

/// `given`, or the host's name with drawn digits behind it: several processes may run there.
std::string process_name(const std::string& given);

} // namespace quorate::api
