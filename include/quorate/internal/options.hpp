// Reads and prints the options of the command and of `run_application`.
#pragma once

#include <quorate/export.hpp>
#include <quorate/node_options.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <map>
#include <string>
#include <vector>

namespace quorate {

/// As `parse_duration` reads it, in the largest unit that leaves no rest: `90s`.
QUORATE_EXPORT std::string duration_text(std::chrono::milliseconds x);

/// A configuration file that also has options of the program itself.
struct configuration_file {
  /// The program's options that the file sets, by name. The last line of a name wins.
  std::map<std::string, std::string> own_values{};
  /// The text for `option_list::read_text`. The program's lines are blank, which keeps the line
  /// numbers of errors.
  std::string other_lines{};
};

/// Reads a file, and separates the lines of the options `own_names`. In their values, only a `#`
/// that stands alone starts a comment, so `#general` is a value. Errors: `invalid_argument` if the
/// file is unreadable or exceeds 1 MiB.
QUORATE_EXPORT result<configuration_file> read_configuration_file(
  const std::string& path, const std::vector<std::string>& own_names);

/// What is preset for the process of such a node. Initial nodes may share a host, and the file that
/// has their options; then each has an `http` port of its own, from 7401 on.
QUORATE_EXPORT process_options presets_beside(const node_options& node);

} // namespace quorate
