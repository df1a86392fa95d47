// Maps etcdctl-style and kubectl-style names to quorate's subcommands and options. The functions
// have no side effects.
#pragma once

#include "apps/quorate/command/verb.hpp"

#include <set>
#include <string>
#include <vector>

namespace quorate::app {

/// A normalized command line: the subcommand comes first, and aliases are replaced by standard
/// names.
struct canonical_command {
  std::vector<std::string> arguments;
  std::string subcommand_path; ///< The subcommand or group that was recognized; empty if none was.
};

/// Resolves aliases of subcommands, turns `help X` into `X --help`, and moves leading connection
/// options after the subcommand. Whatever isn't recognized stays, so that the parser reports it.
canonical_command resolve_aliases(const verb_table& table, std::vector<std::string> arguments);

/// Returns the option of `subcommand` with this name or alias, or null. `name` has no dashes.
const option* find_option(const verb& subcommand, const std::string& name);

/// Returns each name that `find_option` knows.
std::set<std::string> option_names_of(const verb& subcommand);

} // namespace quorate::app
