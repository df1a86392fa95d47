// The part of `run_application` that follows the options and the signals.
#pragma once

#include "service/application_options.hpp"
#include "service/shutdown_request.hpp"

#include <quorate/service/application.hpp>

#include <functional>

namespace quorate::service {

/// Calls `service_main` once the node has joined, unless a shutdown is requested first.
result<void> run_service_main(node& self, node_service& services, shutdown_request& shutdown,
                              const application_settings& settings,
                              const std::function<result<void>(application&)>& service_main);

} // namespace quorate::service
