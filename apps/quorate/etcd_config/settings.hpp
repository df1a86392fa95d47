// etcd's settings as text, from its command line, its environment variables or its YAML file.
#pragma once

#include "apps/quorate/serve.hpp"

#include <map>
#include <string>
#include <vector>

namespace quorate::app::etcd_config {

struct setting {
  std::string value; ///< Booleans are `true` or `false`, and lists are separated by commas.
  /// Where the setting came from, for messages: a flag, an environment variable, or a YAML key with
  /// its file and line.
  std::string origin;
};

struct settings {
  /// The settings by flag name, as in `all_flags`. Empty values are never stored.
  std::map<std::string, setting> values;
  std::vector<setting_warning> warnings;
  /// A restriction of peers that can't be read. It is an error only if etcd's peer TLS is in use.
  error peer_tls_error;

  /// Sets `peer_tls_error` if an unknown variable or key resembles a restriction of peers.
  void check_unknown_name(const std::string& name, const std::string& origin);

  /// Sets a known flag; an empty value restores its default. Errors: `invalid_argument`.
  result<void> set(const std::string& name, setting given);
  std::string get(const std::string& name, const std::string& fallback = {}) const;
  /// Returns an error that starts with the setting's origin.
  error invalid_setting_error(const std::string& name, const std::string& message) const;
};

std::string lower_case(std::string text);

/// Returns the key of the flag in `all_flags`, which has no `experimental-` prefix. Returns an
/// empty string if the flag is unknown.
std::string canonical_flag_name(const std::string& name);

/// Reads etcd's settings. Command-line flags override environment variables. As in etcd, a
/// configuration file replaces both.
result<settings> read_settings(const std::vector<std::string>& arguments);

result<settings> read_yaml_file(const std::string& path);

} // namespace quorate::app::etcd_config
