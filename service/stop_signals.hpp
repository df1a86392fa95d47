// Lets signals stop a process that a `lifecycle` owns.
#pragma once

#include "service/lifecycle.hpp"

#include <memory>

namespace quorate::service {

/// Handles signals for the whole process, so call it once, before any other thread starts. SIGTERM
/// and SIGINT drain the process and request its stop, and a second such signal exits immediately.
/// SIGHUP, SIGUSR1 and SIGUSR2, which often mean "reload", are logged instead of killing the
/// process.
///
/// If no thread reacts to the request within two seconds, the process exits. `exit_code_of` then
/// gets the error of the node's stop, if there is one.
void stop_on_signals(const std::weak_ptr<lifecycle>& process, int (*exit_code_of)(errc));

} // namespace quorate::service
