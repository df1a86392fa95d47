// The planted bugs of runtime/base/mutants.hpp in words.
#pragma once

#include "runtime/base/mutants.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::sim {

/// All of them, by number.
std::vector<base::mutant> all_mutants();
/// Those that drawn runs find within seconds, whatever a change of the code makes of their seeds.
/// Each of the others needs a situation that comes up in one seed of a thousand or less; a test
/// sets it up (docs/testing.md).
std::vector<base::mutant> quickly_found_mutants();

/// By number or name; none if there is no such mutant.
std::optional<base::mutant> find_mutant(const std::string& text);
std::string name_of(base::mutant m);

/// `A retry is executed twice.`
std::string_view mutant_description(base::mutant m);

} // namespace quorate::sim
