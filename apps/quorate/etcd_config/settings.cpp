#include "apps/quorate/etcd_config/settings.hpp"

#include "service/arguments.hpp"
#include "apps/quorate/etcd_config/flags.hpp"
#include "apps/quorate/etcd_variables.hpp"

#include <quorate/option_list.hpp>

#include <algorithm>
#include <array>
#include <cctype>
#include <set>
#include <utility>

namespace quorate::app::etcd_config {

namespace {

/// As in etcd, an empty value selects the default. The two paths below are exceptions, because the
/// member would silently start on another directory.
constexpr std::array<std::pair<const char*, const char*>, 2> paths_without_empty_value{
  {{"data-dir", "ETCD_DATA_DIR"}, {"config-file", "ETCD_CONFIG_FILE"}}};

bool refuses_empty_value(const std::string& flag) {
  return std::any_of(paths_without_empty_value.begin(), paths_without_empty_value.end(),
                     [&](const auto& path) { return flag == path.first; });
}

result<void> read_environment_variables(settings& target) {
  for (const auto& [flag, variable] : paths_without_empty_value)
    if (const auto value = process_environment(variable))
      if (auto valid = detail::refuse_empty_value(variable, *value); !valid)
        return valid;
  for (const auto& variable : etcd_env_variable_names()) {
    auto name = lower_case(variable.substr(variable.find('_') + 1));
    std::replace(name.begin(), name.end(), '_', '-');
    const auto value = process_environment(variable).value_or("");
    const auto known = canonical_flag_name(name);
    if (known.empty() && !value.empty())
      target.check_unknown_name(name, variable);
    if (known.empty())
      target.warnings.push_back({variable, "Ignored: this variable is unknown."});
    else if (auto set = target.set(known, {value, variable}); !set)
      return set;
  }
  return {};
}

error unknown_flag_error(const std::string& name) {
  std::vector<std::string> names;
  for (const auto& entry : all_flags())
    names.push_back(entry.first);
  const auto nearest = detail::nearest_option(name, names);
  return make_error(errc::invalid_argument,
                    "There is no flag '--" + name + "'"
                      + (nearest.empty() ? "." : "; did you mean '--" + nearest + "'?"));
}

/// Parses flags in Go's syntax: one or two dashes, and a boolean takes its value only after `=`.
result<void> read_arguments(const std::vector<std::string>& arguments, settings& target) {
  const auto needs_value = [](const std::string& typed) {
    const auto name = canonical_flag_name(typed);
    return !name.empty() && !all_flags().at(name).is_boolean;
  };
  bool has_config_file = false;
  for (const auto& argument : service::split_arguments(arguments, needs_value)) {
    if (argument.name.empty())
      return make_error(errc::invalid_argument,
                        "Unexpected argument '" + argument.text + "'; write --flag=value.");
    const auto name = canonical_flag_name(argument.name);
    if (name.empty())
      return unknown_flag_error(argument.name);
    setting given{argument.value.value_or("true"), "--" + argument.name};
    if (argument.is_value_missing)
      return make_error(errc::invalid_argument, given.origin + " needs a value.");
    if (name == "config-file" && std::exchange(has_config_file, true))
      return make_error(errc::invalid_argument,
                        "--config-file is given more than once, but only one file is read. Merge "
                        "the files.");
    if (refuses_empty_value(name))
      if (auto valid = detail::refuse_empty_value(given.origin, given.value); !valid)
        return valid;
    if (auto set = target.set(name, std::move(given)); !set)
      return set;
  }
  return {};
}

} // namespace

result<void> settings::set(const std::string& name, setting given) {
  values.erase(name);
  if (given.value.empty())
    return {};
  auto& value = (values[name] = std::move(given)).value;
  if (!all_flags().at(name).is_boolean)
    return {};
  static const std::set<std::string> true_words{"true", "t", "1", "yes", "y", "on"};
  static const std::set<std::string> false_words{"false", "f", "0", "no", "n", "off"};
  const auto lowered = lower_case(value);
  if (true_words.count(lowered) == 0 && false_words.count(lowered) == 0)
    return invalid_setting_error(name, "'" + value + "' is neither true nor false.");
  value = true_words.count(lowered) != 0 ? "true" : "false";
  return {};
}

void settings::check_unknown_name(const std::string& name, const std::string& origin) {
  // Old configurations still have `ca-file`, which etcd has dropped.
  if (name == "ca-file" || name == "peer-ca-file")
    return;
  const auto meant = detail::nearest_option(
    name, {"peer-cert-allowed-cn", "peer-cert-allowed-hostname", "peer-crl-file", "peer-allowed-cn",
           "peer-allowed-hostname", "allowed-cn", "allowed-hostname", "crl-file"});
  if (!meant.empty())
    peer_tls_error = make_error(
      errc::invalid_argument,
      origin
        + ": this setting is unknown, but resembles one that restricts peers. Check its "
          "spelling and indentation.");
}

std::string settings::get(const std::string& name, const std::string& fallback) const {
  const auto found = values.find(name);
  return found == values.end() ? fallback : found->second.value;
}

error settings::invalid_setting_error(const std::string& name, const std::string& message) const {
  const auto found = values.find(name);
  return make_error(errc::invalid_argument,
                    (found == values.end() ? "--" + name : found->second.origin) + ": " + message);
}

std::string lower_case(std::string text) {
  for (auto& c : text)
    c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return text;
}

std::string canonical_flag_name(const std::string& name) {
  constexpr std::string_view prefix = "experimental-";
  const auto found = all_flags().find(name.substr(name.rfind(prefix, 0) == 0 ? prefix.size() : 0));
  return found == all_flags().end() ? "" : found->first;
}

result<settings> read_settings(const std::vector<std::string>& arguments) {
  settings direct;
  if (auto read = read_environment_variables(direct); !read)
    return read.error();
  if (auto read = read_arguments(arguments, direct); !read)
    return read.error();
  const auto path = direct.get("config-file");
  if (path.empty())
    return direct;
  auto file = read_yaml_file(path);
  if (!file)
    return file;
  file->warnings.insert(file->warnings.end(), direct.warnings.begin(), direct.warnings.end());
  for (const auto& [name, given] : direct.values) {
    // Keep this setting, because etcd container images honor it even with a configuration file.
    if (name.rfind("root-password", 0) == 0)
      file->values[name] = given;
    else if (name != "config-file")
      file->warnings.push_back(
        {given.origin, "Ignored: the configuration file replaces all flags and variables."});
  }
  return file;
}

} // namespace quorate::app::etcd_config
