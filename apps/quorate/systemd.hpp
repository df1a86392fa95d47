// Readiness notification for systemd units with Type=notify, as sd_notify(3) specifies it.
#pragma once

#include <quorate/result.hpp>

#include <string>

namespace quorate::app {

/// Tells systemd that the service is ready. `socket_name` is the value of NOTIFY_SOCKET. Errors:
/// `address_unusable`.
result<void> notify_ready(const std::string& socket_name);

} // namespace quorate::app
