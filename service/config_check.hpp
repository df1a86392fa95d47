// `--check-config`: finds the errors of a start without starting. It opens neither the storage nor
// a listening port, so it also works next to the running process.
#pragma once

#include "service/json_api/json_port.hpp"

#include <quorate/node_options.hpp>
#include <quorate/option_list.hpp>
#include <quorate/result.hpp>

#include <ostream>
#include <string_view>
#include <vector>

namespace quorate::service {

inline constexpr const char*
  check_config_help = "Validate the options and the files that they name, print the "
                      "resulting options, and exit. Starts and changes nothing.";

struct process_config {
  node_options node;
  process_options process;
  std::vector<port_settings> service_ports{};
};

/// Fails if two options name the same port. Errors: `invalid_argument`.
result<void> check_ports_differ(const process_config& options);

/// Validates the options and the files that they name.
result<void> check_process_config(const process_config& options);

/// Prints the options that differ from their defaults, and the option `always`, as the lines of a
/// configuration file.
template <class Options>
void print_changed_options(const Options& options, std::ostream& out,
                           std::string_view always = {}) {
  const option_list<Options> defaults;
  const option_list<Options> actual{options};
  for (const auto& option : option_list<Options>::all())
    if (const auto text = actual.text(option.name);
        text != defaults.text(option.name) || option.name == always)
      out << option.name << " = " << text << '\n';
}

/// Prints the checked options that differ from their defaults to `out`, as a configuration file,
/// and warnings to `err`.
void print_process_config(const process_config& options, std::ostream& out, std::ostream& err);

} // namespace quorate::service
