// Nodes with real sockets in one process of the tests.
#pragma once

#include "quorate/node.hpp"
#include "quorate/remote_cluster.hpp"
#include "tests/support/wait_until.hpp"

#include <string>
#include <vector>

namespace quorate::network {

/// Timers of milliseconds, a port of its own. Without `data_dir`, the data is in memory.
node_options options_of(const std::string& name, const std::string& data_dir = {});

/// The same timers for everybody who connects to such nodes.
remote_options remote_to(std::vector<std::string> addresses);

/// The policy of a cluster that changes as fast as it can.
membership_policy quick_policy();

/// That many nodes, the first of them founded, all joined; aborts the test if that doesn't happen.
std::vector<node> joined_nodes(std::size_t count);

} // namespace quorate::network
