#include "apps/quorate/command/parser.hpp"

#include "apps/quorate/command/arguments.hpp"
#include "apps/quorate/command/words.hpp"

#include <algorithm>

namespace quorate::app {

namespace {

using words_list = std::vector<std::string>;

quorate::error misuse(const std::string& sentence) {
  return make_error(errc::invalid_argument, sentence);
}

bool asks_for_help(const std::string& word) {
  return word == "--help" || word == "-h";
}

std::string list_of(const words_list& names) {
  std::string all;
  for (const auto& name : names)
    all += (all.empty() ? "" : ", ") + name;
  return all;
}

/// The first word is a group's, the next may name one within it.
result<invocation> find_in_group(const verb_table& table, const words_list& words,
                                 std::size_t& used) {
  invocation found;
  found.group = words[0];
  for (std::size_t at = 1;; ++at) {
    const auto names = names_in(table, found.group);
    if (words.size() <= at)
      return misuse("'" + found.group + "' needs a subcommand: " + list_of(names) + '.');
    if (asks_for_help(words[at])) {
      found.help = true;
      return found;
    }
    const auto path = found.group + ' ' + words[at];
    for (const auto& each : table)
      if (each.path == path) {
        found.which = &each;
        used = at + 1;
        return found;
      }
    if (words[at].empty() || verbs_of(table, path).empty())
      return misuse("unknown command '" + found.group + ' ' + printable(words[at]) + "'."
                    + did_you_mean(words[at], names));
    found.group = path;
  }
}

/// Finds the verb at the front of the words; `used` are those that name it.
result<invocation> find_verb(const verb_table& table, const words_list& words, std::size_t& used) {
  invocation found;
  if (words.empty())
    return misuse("a command is missing.");
  if (asks_for_help(words[0]) || words[0] == "help") {
    found.help = true;
    return found;
  }
  if (words[0].compare(0, 1, "-") == 0)
    return misuse("'" + printable(words[0])
                  + "' isn't a command; the command comes before its options.");
  for (const auto& each : table)
    if (each.path == words[0]) {
      found.which = &each;
      used = 1;
      return found;
    }
  // An empty word isn't the group of all.
  if (words[0].empty() || verbs_of(table, words[0]).empty())
    return misuse("unknown command '" + printable(words[0]) + "'."
                  + did_you_mean(words[0], first_words(table)));
  return find_in_group(table, words, used);
}

result<void> count_operands(const invocation& given) {
  const auto& which = *given.which;
  const auto usage = "usage: quorate " + which.path
                     + (which.operands.empty() ? "" : " " + which.operands) + " [OPTIONS]";
  if (given.operands.size() < which.operands_min)
    return misuse("an argument is missing; " + usage);
  if (given.operands.size() > which.operands_max)
    return misuse("'" + printable(given.operands[which.operands_max])
                  + "' is an unexpected argument; " + usage);
  return {};
}

} // namespace

bool invocation::has(const std::string& name) const {
  return std::any_of(options.begin(), options.end(),
                     [&](const auto& x) { return x.first == name; });
}

std::optional<std::string> invocation::value(const std::string& name) const {
  for (const auto& [each, given] : options)
    if (each == name)
      return given;
  return std::nullopt;
}

std::vector<std::string> invocation::values(const std::string& name) const {
  std::vector<std::string> all;
  for (const auto& [each, given] : options)
    if (each == name)
      all.push_back(given);
  return all;
}

result<invocation> parse(const verb_table& table, const std::vector<std::string>& words) {
  std::size_t used = 0;
  auto found = find_verb(table, words, used);
  if (!found || found->which == nullptr)
    return found;
  if (found->which->run == nullptr) {
    found->own_words = used - 1;
    return found;
  }
  const words_list args(words.begin() + static_cast<std::ptrdiff_t>(used), words.end());
  const auto arguments = parse_arguments(*found->which, args);
  if (!arguments)
    return arguments.error();
  for (const auto& [word, is_operand, known, value] : *arguments) {
    if (is_operand) {
      found->operands.push_back(word);
    } else if (asks_for_help(word)) {
      found->help = true;
      return found;
    } else if (known == nullptr) {
      return unknown_option_error(*found->which, word);
    } else if (!known->repeatable && found->has(known->name)) {
      return misuse(word.substr(0, word.find('=')) + " is given twice.");
    } else {
      found->options.emplace_back(known->name, value);
    }
  }
  if (auto right = count_operands(*found); !right)
    return right.error();
  return found;
}

} // namespace quorate::app
