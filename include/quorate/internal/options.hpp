// Reads and prints the options of the command and of `run_application`.
#pragma once

#include <quorate/export.hpp>
#include <quorate/node_options.hpp>

#include <chrono>
#include <string>

namespace quorate {

/// As `parse_duration` reads it, in the largest unit that leaves no rest: `90s`.
QUORATE_EXPORT std::string duration_text(std::chrono::milliseconds x);

/// Returns the default process options for this node. Initial nodes may share a host and a config
/// file, so each gets its own `http` port, from 7401 on.
QUORATE_EXPORT process_options presets_beside(const node_options& node);

} // namespace quorate
