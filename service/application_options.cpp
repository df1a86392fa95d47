#include "service/application_options.hpp"

#include "service/arguments.hpp"
#include "service/config_check.hpp"

#include <quorate/internal/options.hpp>

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <optional>
#include <set>
#include <utility>

namespace quorate::service {

namespace {

constexpr std::size_t help_column = 30;
constexpr std::uint64_t dev_history_bytes = std::uint64_t{32} << 20;
constexpr const char* dev_help =
  "Run a cluster of one node, for development, with --dashboard-data and --call-history 32MiB. --name defaults to dev, and --data-dir to dev-data.";

std::string env_variable_name(const std::string& option) {
  std::string out = "QUORATE_";
  for (const char each : option)
    out += each == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(each)));
  return out;
}

std::vector<std::string> names_of(const std::vector<application_option>& custom_options) {
  std::vector<std::string> names;
  names.reserve(custom_options.size());
  for (const auto& each : custom_options)
    names.push_back(each.name);
  return names;
}

error unknown_option_error(const std::string& name,
                           const std::vector<application_option>& custom_options) {
  auto names = names_of(custom_options);
  names.insert(names.begin(), {"check-config", "config", "dev", "help"});
  for (const auto* all : {&option_list<node_options>::all(), &option_list<process_options>::all()})
    for (const auto& each : *all)
      names.push_back(each.name);
  const auto nearest = detail::nearest_option(name, names);
  return make_error(errc::invalid_argument,
                    "There is no option '--" + name + "'"
                      + (nearest.empty() ? "." : "; did you mean '--" + nearest + "'?"));
}

bool is_custom_option(const std::string& name,
                      const std::vector<application_option>& custom_options) {
  return std::any_of(custom_options.begin(), custom_options.end(),
                     [&](const auto& x) { return x.name == name; });
}

/// Returns whether the service has its own option with a name that an earlier release lacked.
/// The service keeps that name, and `option` keeps its default.
bool is_replaced(const option_info& option, const std::vector<application_option>& custom_options) {
  return (option.name == "shutdown-delay" || option.name == "console"
          || option.name == "max-connections" || option.name == "process-ttl"
          || option.name == "request-timeout" || option.name.rfind("call-", 0) == 0
          || option.name.rfind("queue-http-", 0) == 0)
         && is_custom_option(option.name, custom_options);
}

bool needs_value(const std::string& name, const std::vector<application_option>& custom_options) {
  if (const auto* known = detail::find_node_or_process_option(name))
    return known->kind != option_kind::flag;
  return name == "config" || (name != "help" && is_custom_option(name, custom_options));
}

/// A flag takes the next argument as its value unless that is an option, as in `quorate serve`.
std::vector<parsed_argument> split_service_arguments(
  const std::vector<std::string>& args, const std::vector<application_option>& custom_options) {
  std::vector<parsed_argument> out;
  for (auto& next : split_arguments(
         args, [&](const std::string& name) { return needs_value(name, custom_options); })) {
    if (next.dashes == 0 && !out.empty() && !out.back().value
        && detail::find_node_or_process_option(out.back().name) != nullptr)
      out.back().value = std::move(next.text);
    else
      out.push_back(std::move(next));
  }
  return out;
}

/// Returns the value of a service's own option from the first source that has one.
result<std::string> resolve_custom_value(const application_option& option,
                                         const std::map<std::string, std::string>& on_line,
                                         const environment_lookup& lookup, const std::string& file,
                                         const std::map<std::string, std::string>& in_file) {
  const auto value_in = [&option](const std::map<std::string, std::string>& values) {
    const auto found = values.find(option.name);
    return found == values.end() ? std::nullopt : std::optional{found->second};
  };
  const auto variable = env_variable_name(option.name);
  auto out = option.preset;
  for (const auto& [origin, value] :
       {std::pair{file + ": " + option.name, value_in(in_file)},
        std::pair{variable, lookup(variable)}, std::pair{"--" + option.name, value_in(on_line)}}) {
    if (!value)
      continue;
    if (auto given = detail::refuse_empty_value(origin, *value); !given)
      return given.error();
    out = *value;
  }
  if (out.empty())
    return make_error(errc::invalid_argument, "--" + option.name + " is required: " + option.help);
  return out;
}

template <class Options>
result<option_list<Options>> resolve_option_values(
  const std::vector<parsed_argument>& given, const std::string& text, const std::string& file,
  Options presets, const environment_lookup& lookup,
  const std::vector<application_option>& custom_options) {
  option_list<Options> list{std::move(presets)};
  std::set<std::string> own_variables;
  for (const auto& each : custom_options)
    // The list refuses a few names that it no longer reads.
    if (detail::find_node_or_process_option(each.name) == nullptr)
      own_variables.insert(env_variable_name(each.name));
  for (const auto& known : option_list<Options>::all()) {
    if (is_replaced(known, custom_options)) {
      own_variables.insert(known.environment);
      continue;
    }
    std::vector<std::string> values;
    for (const auto& each : given)
      if (each.name == known.name || (!known.alias.empty() && each.name == known.alias))
        values.push_back(each.value.value_or("true"));
    if (values.empty())
      continue;
    if (auto set = list.set_from_command_line(known.name, values); !set)
      return set.error();
  }
  const auto visible = [&](const std::string& variable) {
    return own_variables.count(variable) == 0 ? lookup(variable) : std::nullopt;
  };
  if (auto read = list.read_environment(visible); !read)
    return read.error();
  if (!file.empty())
    if (auto read = list.read_text(text, file); !read)
      return read.error();
  return list;
}

node_options dev_presets() {
  node_options out;
  out.name = "dev";
  return out;
}

process_options process_presets(const node_options& node, bool is_dev) {
  auto out = presets_beside(node);
  out.dashboard_data = is_dev;
  out.call_history_bytes = is_dev ? dev_history_bytes : 0;
  return out;
}

/// Gives the node its default directory, and makes it bootstrap a cluster of its own.
result<node_options> finish_dev_options(option_list<node_options> list) {
  if (!list.values().in_memory && list.values().data_dir.empty())
    if (auto set = list.set("data-dir", "dev-data"); !set)
      return set.error();
  auto out = list.finish();
  if (!out)
    return out;
  auto& node = *out;
  if (!node.seeds.empty() || !node.initial_nodes.empty())
    return make_error(errc::invalid_argument,
                      "--dev runs one node, so it excludes --seeds and --initial-nodes.");
  node.initial_nodes = {node.name + '=' + (node.advertise.empty() ? node.listen : node.advertise)};
  node.initial_policy.insert(node.initial_policy.begin(), {"target_members=1", "warm_spares=0"});
  return out;
}

} // namespace

result<application_settings> read_application_options(
  const std::vector<std::string>& args, const std::vector<application_option>& custom_options,
  const environment_lookup& lookup) {
  application_settings out;
  const auto given = split_service_arguments(args, custom_options);
  std::vector<std::string> files;
  std::map<std::string, std::string> on_line;
  bool is_dev = false;
  for (const auto& option : given) {
    if (option.name.empty())
      return make_error(errc::invalid_argument,
                        "'" + option.text
                          + "' isn't an option; a value must follow the name of its option.");
    if (option.is_value_missing)
      return make_error(errc::invalid_argument, "'" + option.text + "' needs a value.");
    if (option.name == "help" || (option.text == "-h" && !option.value))
      out.help_requested = true;
    else if (option.name == "config")
      files.push_back(*option.value);
    else if (is_custom_option(option.name, custom_options))
      on_line[option.name] = option.value.value_or("true");
    else if ((option.name == "check-config" || option.name == "dev") && option.value)
      return make_error(errc::invalid_argument, "--" + option.name + " takes no value.");
    else if (option.name == "dev")
      is_dev = true;
    else if (option.name == "check-config")
      out.check_requested = true;
    else if (detail::find_node_or_process_option(option.name) == nullptr)
      return unknown_option_error(option.name, custom_options);
  }
  if (out.help_requested)
    return out;
  const auto file = detail::configuration_path(files, lookup);
  if (!file)
    return file.error();
  const auto in_file = file->empty() ? configuration_file{}
                                     : read_configuration_file(*file, names_of(custom_options));
  if (!in_file)
    return in_file.error();
  const auto& text = in_file->other_lines;
  for (const auto& option : custom_options) {
    auto value = resolve_custom_value(option, on_line, lookup, *file, in_file->own_values);
    if (!value)
      return value.error();
    out.custom_option_values[option.name] = std::move(*value);
  }
  const auto node_list = resolve_option_values(
    given, text, *file, is_dev ? dev_presets() : node_options{}, lookup, custom_options);
  if (!node_list)
    return node_list.error();
  // A malformed value is reported before any missing option.
  if (auto read = resolve_option_values<process_options>(given, text, *file, {}, lookup,
                                                         custom_options);
      !read)
    return read.error();
  auto node = is_dev ? finish_dev_options(*node_list) : node_list->finish();
  if (!node)
    return node.error();
  out.is_dev = is_dev;
  const auto process_list = resolve_option_values<process_options>(
    given, text, *file, process_presets(*node, is_dev), lookup, custom_options);
  auto process = process_list ? process_list->finish() : process_list.error();
  if (!process)
    return process.error();
  if (process->etcd != "off")
    return make_error(errc::invalid_argument, "--etcd: this service has no etcd server.");
  out.node = std::move(*node);
  out.process = std::move(*process);
  return out;
}

std::string describe_application_options(const std::vector<application_option>& custom_options) {
  std::string out;
  const auto add = [&out](const std::string& name, const std::string& help) {
    const auto first = "  --" + name;
    out += first + std::string(help_column - std::min(help_column - 1, first.size()), ' ') + help
           + '\n';
  };
  for (const auto& each : custom_options)
    add(each.name, each.help
                     + (each.preset.empty() ? " Required." : " Default: " + each.preset + '.')
                     + " [" + env_variable_name(each.name) + ']');
  out += "\n"
         "Node and process options:\n";
  add("config", "A configuration file with lines of the form name = value. [QUORATE_CONFIG]");
  add("check-config", check_config_help);
  if (!is_custom_option("dev", custom_options))
    add("dev", dev_help);
  for (const auto* all : {&option_list<node_options>::all(), &option_list<process_options>::all()})
    for (const auto& each : *all)
      if (!is_replaced(each, custom_options))
        add(each.name, each.help + " [" + each.environment + ']');
  return out;
}

} // namespace quorate::service
