#include "apps/quorate/command/aliases.hpp"

#include "apps/quorate/command/arguments.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

namespace quorate::app {

namespace {

using argument_list = std::vector<std::string>;

struct synonym {
  std::string_view alias;
  std::string_view canonical;
};

/// Alternative subcommand names. An alias applies within a command group only if the group has the
/// canonical subcommand. A real subcommand with the alias's name takes precedence.
constexpr synonym subcommand_synonyms[] = {{"list", "ls"},           {"set", "put"},
                                           {"delete", "del"},        {"delete", "rm"},
                                           {"delete", "remove"},     {"rm", "del"},
                                           {"rm", "remove"},         {"remove", "del"},
                                           {"remove", "rm"},         {"get", "show"},
                                           {"timetolive", "show"},   {"passwd", "password"},
                                           {"grant-role", "grant"},  {"revoke-role", "revoke"},
                                           {"member", "node"},       {"snapshot", "backup"},
                                           {"compaction", "compact"}};

constexpr synonym option_synonyms[] = {
  // The names of etcdctl.
  {"endpoints", "address"},
  {"endpoint", "address"},
  {"cacert", "tls-ca"},
  {"cert", "tls-cert"},
  {"key", "tls-key"},
  {"command-timeout", "timeout"},
  {"prev-kv", "previous"},
  // The name of `quorate serve`.
  {"request-timeout", "timeout"}};

bool is_subcommand_or_group(const verb_table& table, const std::string& path) {
  return !path.empty()
         && (!verbs_of(table, path).empty()
             || std::any_of(table.begin(), table.end(),
                            [&](const verb& x) { return x.path == path; }));
}

/// Returns the full name of the subcommand that the user's word `typed` selects within `group`, or
/// an empty string if there is none.
std::string resolve_subcommand_in_group(const verb_table& table, const std::string& group,
                                        const std::string& typed) {
  const auto prefix = group.empty() ? group : group + ' ';
  if (typed.empty() || typed.find(' ') != std::string::npos)
    return {};
  if (is_subcommand_or_group(table, prefix + typed))
    return prefix + typed;
  for (const auto& each : subcommand_synonyms)
    if (auto path = prefix + std::string{each.canonical};
        each.alias == typed && is_subcommand_or_group(table, path))
      return path;
  return {};
}

/// Returns the number of leading arguments that belong to common client options, such as `--address
/// HOST`.
std::size_t count_leading_options(const verb_table& table, const argument_list& arguments) {
  const auto client = std::find_if(table.begin(), table.end(),
                                   [](const verb& x) { return x.path == "status"; });
  return client == table.end() ? 0 : count_leading_shared_options(*client, arguments);
}

argument_list split_subcommand_path(const std::string& path) {
  argument_list names;
  for (std::size_t from = 0; from < path.size();) {
    const auto end = std::min(path.find(' ', from), path.size());
    names.push_back(path.substr(from, end - from));
    from = end + 1;
  }
  return names;
}

} // namespace

const option* find_option(const verb& subcommand, const std::string& name) {
  const auto named = [&subcommand](std::string_view wanted) -> const option* {
    for (const auto& each : subcommand.options)
      if (!wanted.empty() && (each.name == wanted || each.alias == wanted))
        return &each;
    return nullptr;
  };
  if (const auto* found = named(name))
    return found;
  for (const auto& each : option_synonyms)
    if (each.alias == name)
      return named(each.canonical);
  return nullptr;
}

std::set<std::string> option_names_of(const verb& subcommand) {
  std::set<std::string> names;
  for (const auto& each : subcommand.options)
    names.insert({each.name, each.alias});
  for (const auto& each : option_synonyms)
    names.emplace(each.alias);
  std::erase_if(names, [&](const auto& name) { return find_option(subcommand, name) == nullptr; });
  return names;
}

canonical_command resolve_aliases(const verb_table& table, argument_list arguments) {
  if (arguments == argument_list{"version"})
    return {{"--version"}, {}};
  if (arguments.size() > 1 && arguments.front() == "help") {
    arguments.erase(arguments.begin());
    // Insert `--help` before any `--`, after which it would be parsed as an operand.
    arguments.emplace(std::find(arguments.begin(), arguments.end(), "--"), "--help");
  }
  const auto first = arguments.begin()
                     + static_cast<std::ptrdiff_t>(count_leading_options(table, arguments));
  std::string path;
  auto rest = first;
  for (; rest != arguments.end(); ++rest) {
    auto longer = resolve_subcommand_in_group(table, path, *rest);
    if (longer.empty() && path.empty()) // etcdctl has the data commands at the top level.
      longer = resolve_subcommand_in_group(table, "kv", *rest);
    if (longer.empty())
      break;
    path = std::move(longer);
  }
  if (path.empty())
    return {{first, arguments.end()}, {}};
  auto canonical = split_subcommand_path(path);
  // Omit the options after a bare group name, where they would be mistaken for a subcommand.
  if (verbs_of(table, path).empty())
    canonical.insert(canonical.end(), arguments.begin(), first);
  canonical.insert(canonical.end(), rest, arguments.end());
  return {std::move(canonical), std::move(path)};
}

} // namespace quorate::app
