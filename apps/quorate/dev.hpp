// The parts of `quorate dev` that differ from `quorate serve`.
#pragma once

#include "quorate/node.hpp"
#include "quorate/node_options.hpp"
#include "quorate/result.hpp"

#include <iosfwd>

namespace quorate::app::dev {

extern const char* const usage;

node_options default_node_options();
process_options default_process_options(const node_options& node);

/// Bootstraps a single-node cluster unless the node already belongs to a cluster. Prints the node's
/// addresses once it accepts writes.
result<void> start_cluster(node& self, const node_options& options, std::ostream& out);

} // namespace quorate::app::dev
