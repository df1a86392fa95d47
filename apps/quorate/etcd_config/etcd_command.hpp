// `quorate etcd`: runs a node with etcd's flags, environment variables or configuration file.
#pragma once

#include "apps/quorate/serve.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace quorate::app::etcd_config {

/// Runs the subcommand, and returns the exit code. `etcd_version` is reported to clients.
int etcd_command(std::vector<std::string> arguments, std::string_view etcd_version,
                 const etcd_server_starter& start_etcd);

} // namespace quorate::app::etcd_config
