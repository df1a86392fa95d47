// `quorate dev`: what differs from `quorate serve`.
#pragma once

#include "quorate/node.hpp"
#include "quorate/node_options.hpp"
#include "quorate/result.hpp"

#include <iosfwd>

namespace quorate::app::dev {

extern const char* const usage;

node_options node_presets();
process_options process_presets(const node_options& node);

/// Founds the cluster unless the node's data has one, and says where it is once it takes writes.
result<void> start_cluster(node& self, const node_options& options, std::ostream& out);

} // namespace quorate::app::dev
