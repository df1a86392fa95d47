// Splits a subcommand's arguments into options and operands, by Boost.Program_options. The
// functions have no side effects.
#pragma once

#include "quorate/result.hpp"
#include "apps/quorate/command/verb.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace quorate::app {

struct typed_argument {
  std::string word; ///< As typed, without a separate value.
  bool is_operand = false;
  const option* known = nullptr; ///< Null for an operand, and for an unknown option.
  std::string value{};           ///< Empty unless `known` is set.
};

/// Errors: `invalid_argument` if an option lacks its value, or has one that it doesn't take.
result<std::vector<typed_argument>> parse_arguments(const verb& subcommand,
                                                    const std::vector<std::string>& arguments);

/// Returns how many words at the start of `arguments` are shared options of `subcommand`, or their
/// values.
std::size_t count_leading_shared_options(const verb& subcommand,
                                         const std::vector<std::string>& arguments);

/// `word` is the option as typed.
error unknown_option_error(const verb& subcommand, const std::string& word);

} // namespace quorate::app
