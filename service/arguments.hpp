// Splits a command line into options and operands, for services and `quorate etcd`. Pure.
//
// Boost.Program_options can't replace this: every service would have to link it, and it rejects
// `--name=`, which etcd's flags allow.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace quorate::service {

/// An option with its value, or an operand.
struct parsed_argument {
  std::string text;       ///< The argument as typed, without a separate value.
  std::size_t dashes = 0; ///< 1 or 2 for an option, 0 for an operand.
  std::string name;       ///< Empty for an operand, and for the separator `--`.
  std::optional<std::string> value;
  bool is_value_missing = false; ///< The option needs a value, but is the last argument.
};

/// Recognizes `--name`, `--name=value` and, if `needs_value(name)` is true, `--name value`, each
/// with one or two dashes. `-` and all arguments after `--` are operands. Never fails: the caller
/// rejects the names and forms that it doesn't support.
template <class Predicate>
std::vector<parsed_argument> split_arguments(const std::vector<std::string>& args,
                                             Predicate needs_value) {
  std::vector<parsed_argument> out;
  bool operands_only = false;
  for (std::size_t i = 0; i < args.size(); ++i) {
    const auto& text = args[i];
    auto& parsed = out.emplace_back();
    parsed.text = text;
    if (operands_only || text.size() < 2 || text[0] != '-')
      continue;
    const auto equals = text.find('=');
    parsed.dashes = text[1] == '-' ? 2 : 1;
    parsed.name = text.substr(0, equals).substr(parsed.dashes);
    if (text == "--") {
      operands_only = true;
    } else if (equals != std::string::npos) {
      parsed.value = text.substr(equals + 1);
    } else if (needs_value(parsed.name)) {
      parsed.is_value_missing = i + 1 == args.size();
      if (!parsed.is_value_missing)
        parsed.value = args[++i];
    }
  }
  return out;
}

} // namespace quorate::service
