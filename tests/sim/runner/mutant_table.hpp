// Names and descriptions of the mutants in runtime/base/mutants.hpp.
#pragma once

#include "runtime/base/mutants.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::sim {

/// Returns all mutants in numeric order.
std::vector<base::mutant> all_mutants();
/// Returns the mutants that random runs find within seconds, even when code changes reshuffle the
/// seeds. The rest need a situation that at most one seed in 1,000 produces, and have dedicated
/// tests (docs/internals/testing.md).
std::vector<base::mutant> quickly_found_mutants();

/// Returns whether the mutant is hunted with seeds of the durable workload.
bool needs_durable_workload(base::mutant m);
/// Returns whether the mutant is hunted with seeds of the SQL workload.
bool needs_sql_workload(base::mutant m);
/// Returns whether the mutant is hunted with seeds of the calls workload.
bool needs_calls_workload(base::mutant m);

/// Looks up a mutant by number or name.
std::optional<base::mutant> find_mutant(const std::string& text);
std::string name_of(base::mutant m);

/// Returns a one-sentence description, such as "A retry is executed twice."
std::string_view mutant_description(base::mutant m);

} // namespace quorate::sim
