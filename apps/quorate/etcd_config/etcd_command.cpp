#include "apps/quorate/etcd_config/etcd_command.hpp"

#include "service/config_check.hpp"
#include "apps/quorate/command/exit_codes.hpp"
#include "apps/quorate/dev.hpp"
#include "apps/quorate/etcd_config/translation.hpp"
#include "apps/quorate/restored_name.hpp"

#include <quorate/internal/recover.hpp>
#include <quorate/node_options_description.hpp>

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <set>
#include <sstream>
#include <utility>

namespace quorate::app::etcd_config {

namespace {

constexpr const char* etcd_usage = R"(usage: quorate etcd [FLAGS]

Runs a node with etcd's flags, ETCD_* variables or YAML file. A link named etcd does the same.
Ignored settings are logged, and unsupported security settings are refused.
QUORATE_* variables set the options of 'quorate serve'. docs/etcd.md has the table.

  --config-file FILE   Read etcd's YAML file instead of flags and ETCD_* variables.
  --check-config       Print the resulting options and the ignored settings, and exit.
  --version            Print the version, and exit.

Examples:
  quorate etcd --data-dir /var/lib/quorate
  quorate etcd --config-file /etc/etcd/etcd.yml --check-config
)";

bool remove_flag_if_present(std::vector<std::string>& arguments, const std::string& name) {
  const auto before = arguments.size();
  for (const auto* dashes : {"-", "--"})
    arguments.erase(std::remove(arguments.begin(), arguments.end(), dashes + name),
                    arguments.end());
  return arguments.size() != before;
}

result<node_options> read_node_options(node_options presets) {
  auto node = read_options({}, presets);
  if (auto restored = node ? read_restored_cluster_name(node->data_dir) : ""; !restored.empty()) {
    presets.cluster_name = std::move(restored);
    node = read_options({}, presets);
  }
  return node;
}

/// etcd accepts any file mode, and installers rely on that.
void warn_of_readable_keys(serve_options& options) {
  namespace fs = std::filesystem;
  const auto& peer = options.node.peer_tls;
  for (const auto& path :
       std::set{options.process.etcd_tls_files.key_file, peer.key_file, peer.client_key_file}) {
    std::error_code failure;
    const auto mode = fs::status(path, failure).permissions();
    if (!failure && (mode & fs::perms::others_read) != fs::perms::none)
      options.warnings.push_back({path, "All users can read this key; run chmod o-r on it."});
  }
}

/// Translates etcd's settings into options, and then applies QUORATE_* variables as overrides.
result<serve_options> resolve_options(const settings& given) {
  auto options = translate_settings(given);
  if (!options)
    return options;
  auto node = read_node_options(options->node);
  const bool has_own_tls = node && (node->tls.wanted() || !node->tls_secret_file.empty());
  if (auto secure = translate_peer_tls(given, has_own_tls, *options); secure)
    node = read_node_options(options->node);
  else if (node)
    return secure.error();
  if (!node)
    return with_etcd_setting_names(given, node.error());
  auto process = read_options({}, options->process);
  if (!process)
    return with_etcd_setting_names(given, process.error());
  options->node = std::move(*node);
  options->process = std::move(*process);
  warn_of_readable_keys(*options);
  return options;
}

/// Like `resolve_options`, but a member keeps its stored address unless another is given, because
/// etcd needs its `--initial-*` flags only at the first start.
result<serve_options> resolve_with_stored_address(settings given) {
  auto options = resolve_options(given);
  if (!options)
    return options;
  const auto& node = options->node;
  const bool is_overridden = !process_environment("QUORATE_ADVERTISE").value_or("").empty();
  const auto url = peer_url_to_keep(given, node, is_overridden,
                                    [&node] { return recover::read_addresses(node.data_dir); });
  if (!url)
    return url.error();
  if (url->empty())
    return options;
  given.values["initial-advertise-peer-urls"] = {*url, "The stored peer URL"};
  given.warnings.push_back(
    {"--initial-advertise-peer-urls", "Not given, so the member keeps its address " + *url + '.'});
  return resolve_options(given);
}

/// Returns a starter that first bootstraps the node as a cluster of one, unless it has a cluster.
etcd_server_starter with_bootstrap(const etcd_server_starter& start_etcd) {
  return [&start_etcd](node& self, const serve_options& options,
                       service::node_service& services) -> result<std::shared_ptr<void>> {
    std::ostringstream unused_addresses;
    if (auto started = dev::start_cluster(self, options.node, unused_addresses); !started)
      return started.error();
    return start_etcd(self, options, services);
  };
}

void print_options(const serve_options& options) {
  service::print_changed_options(options.node, std::cout);
  service::print_changed_options(options.process, std::cout);
  for (const auto& address : options.etcd_port.extra_urls)
    std::cout << "# clients also at " << address << '\n';
  for (const auto& address : options.etcd_port.metrics_urls)
    std::cout << "# metrics at " << address << '\n';
  for (const auto& note : options.warnings)
    std::cerr << note.name << ": " << note.message << '\n';
}

/// Creates the parents of the data directory, as etcd does. The node itself creates only the last
/// path component.
result<void> create_parent_directories(std::string data_dir) {
  data_dir.erase(data_dir.find_last_not_of('/') + 1);
  const auto parent = std::filesystem::path{data_dir}.parent_path();
  std::error_code failure;
  if (!parent.empty())
    std::filesystem::create_directories(parent, failure);
  if (failure)
    return make_error(errc::invalid_argument, "The data directory " + data_dir
                                                + " can't be created: " + failure.message() + '.');
  return {};
}

} // namespace

int etcd_command(std::vector<std::string> arguments, std::string_view etcd_version,
                 const etcd_server_starter& start_etcd) {
  if (remove_flag_if_present(arguments, "help") || remove_flag_if_present(arguments, "h")) {
    std::cout << etcd_usage;
    return exit_ok;
  }
  if (remove_flag_if_present(arguments, "version")) {
    std::cout << "etcd Version: " << etcd_version << "\nquorate " QUORATE_VERSION "\n";
    return exit_ok;
  }
  const bool only_check = remove_flag_if_present(arguments, "check-config");
  const auto given = read_settings(arguments);
  if (!given)
    return report_start_failure("etcd", given.error());
  // A check doesn't open the data directory, which a running member has locked.
  const auto options = only_check ? resolve_options(*given) : resolve_with_stored_address(*given);
  if (!options)
    return report_start_failure("etcd", options.error());
  if (only_check) {
    print_options(*options);
    return exit_ok;
  }
  if (auto created = create_parent_directories(options->node.data_dir); !created)
    return report_start_failure("etcd", created.error());
  return run_node("etcd", *options,
                  is_single_member_at_any_port(options->node) ? with_bootstrap(start_etcd)
                                                              : start_etcd);
}

} // namespace quorate::app::etcd_config
