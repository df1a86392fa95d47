// Reads the options of a service that embeds a node from arguments, environment and file.
#pragma once

#include <quorate/node_options.hpp>
#include <quorate/option_list.hpp>
#include <quorate/result.hpp>
#include <quorate/service/application.hpp>

#include <map>
#include <string>
#include <vector>

namespace quorate::service {

struct application_settings {
  node_options node;
  process_options process;
  std::map<std::string, std::string> custom_option_values;
  bool help_requested = false;
  bool is_dev = false;
  bool check_requested = false; ///< `--check-config`.
};

/// Reads all options. The command line overrides environment variables, which override the file
/// that `--config` or `QUORATE_CONFIG` names. Errors: `invalid_argument`.
result<application_settings> read_application_options(
  const std::vector<std::string>& args, const std::vector<application_option>& custom_options,
  const environment_lookup& lookup = process_environment);

/// Returns the help text for all options.
std::string describe_application_options(const std::vector<application_option>& custom_options);

} // namespace quorate::service
