#include "apps/quorate/command/arguments.hpp"

#include "apps/quorate/command/aliases.hpp"
#include "apps/quorate/command/words.hpp"

#include <boost/program_options.hpp>

namespace quorate::app {

namespace {

namespace po = boost::program_options;

/// Unknown options are marked as unregistered. Throws `po::invalid_command_line_syntax`.
std::vector<po::option> run_boost_parser(const verb& subcommand,
                                         const std::vector<std::string>& arguments,
                                         const po::command_line_parser::style_parser& first = {}) {
  po::options_description description;
  for (const auto& name : option_names_of(subcommand)) {
    const auto& known = *find_option(subcommand, name);
    if (known.value.empty())
      description.add_options()(name.c_str(), "");
    else if (known.value_optional)
      description.add_options()(name.c_str(), po::value<std::string>()->implicit_value(""));
    else
      description.add_options()(name.c_str(), po::value<std::string>());
  }
  return po::command_line_parser{arguments}
    .options(description)
    .style(po::command_line_style::unix_style & ~po::command_line_style::allow_guessing)
    .extra_style_parser(first)
    .allow_unregistered()
    .run()
    .options;
}

const option* find_parsed_option(const verb& subcommand, const po::option& parsed) {
  return parsed.unregistered ? nullptr : find_option(subcommand, parsed.string_key);
}

error describe_syntax_error(const verb& subcommand,
                            const po::invalid_command_line_syntax& failure) {
  const auto word = failure.get_option_name();
  const auto* known = word.starts_with("--") ? find_option(subcommand, word.substr(2)) : nullptr;
  if (known == nullptr)
    return unknown_option_error(subcommand, word);
  if (known->value.empty())
    return make_error(errc::invalid_argument, word + " takes no value.");
  return make_error(errc::invalid_argument,
                    failure.kind() == po::invalid_syntax::empty_adjacent_parameter
                      ? word + " needs " + known->value + " after '='."
                      : word + " needs a value: " + known->value + '.');
}

} // namespace

result<std::vector<typed_argument>> parse_arguments(const verb& subcommand,
                                                    const std::vector<std::string>& arguments) {
  std::vector<typed_argument> out;
  try {
    for (const auto& parsed : run_boost_parser(subcommand, arguments)) {
      const auto& words = parsed.original_tokens;
      const auto* known = find_parsed_option(subcommand, parsed);
      out.push_back({words.front(), parsed.position_key != -1, known});
      // Boost takes the `n1` of `--wait n1` as the optional value.
      if (known != nullptr && known->value_optional && words.size() > 1)
        out.push_back({words.back(), true});
      else if (known != nullptr && !parsed.value.empty())
        out.back().value = parsed.value.front();
    }
  } catch (const po::invalid_command_line_syntax& failure) {
    return describe_syntax_error(subcommand, failure);
  }
  return out;
}

std::size_t count_leading_shared_options(const verb& subcommand,
                                         const std::vector<std::string>& arguments) {
  if (arguments.empty() || !arguments.front().starts_with("--"))
    return 0;
  // The remaining words belong to a subcommand with other options.
  const auto stop_at_operand = [](std::vector<std::string>& rest) {
    if (!rest.front().starts_with("--") || rest.front() == "--")
      rest.clear();
    return std::vector<po::option>{};
  };
  std::size_t count = 0;
  try {
    for (const auto& parsed : run_boost_parser(subcommand, arguments, stop_at_operand)) {
      const auto* known = find_parsed_option(subcommand, parsed);
      if (known == nullptr || !known->shared)
        break;
      count += known->value_optional ? 1 : parsed.original_tokens.size();
    }
  } catch (const po::invalid_command_line_syntax&) {
    return 0; // The parser then reports the first word.
  }
  return count;
}

error unknown_option_error(const verb& subcommand, const std::string& word) {
  if (!word.starts_with("--"))
    return make_error(errc::invalid_argument,
                      "unknown option '" + printable(word)
                        + "'. Put '--' before an argument that starts with '-'.");
  const auto typed = word.substr(0, word.find('='));
  std::vector<std::string> names{"--help"};
  for (const auto& each : subcommand.options)
    names.push_back("--" + each.name);
  return make_error(errc::invalid_argument,
                    "unknown option '" + printable(typed) + "'." + did_you_mean(typed, names));
}

} // namespace quorate::app
