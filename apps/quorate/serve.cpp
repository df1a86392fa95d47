#include "apps/quorate/serve.hpp"

#include "quorate/endpoint.hpp"
#include "quorate/error_kind.hpp"
#include "quorate/internal/addresses.hpp"
#include "quorate/internal/options.hpp"
#include "quorate/node.hpp"
#include "quorate/node_options_description.hpp"
#include "service/config_check.hpp"
#include "service/stop_signals.hpp"
#include "apps/quorate/command/exit_codes.hpp"
#include "apps/quorate/dev.hpp"
#include "apps/quorate/etcd_variables.hpp"
#include "apps/quorate/restored_name.hpp"
#include "apps/quorate/serve_check.hpp"
#include "apps/quorate/systemd.hpp"

#include <algorithm>
#include <chrono>
#include <iostream>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::app {

namespace {

namespace po = boost::program_options;

constexpr const char* usage =
  "usage: quorate serve --name NAME [OPTIONS]\n\n"
  "Runs one node. Nodes that are started with the same --initial-nodes bootstrap a cluster "
  "together.\n"
  "Any other node registers through --seeds and joins automatically.\n"
  "SIGTERM and SIGINT shut the node down gracefully: a leader transfers leadership first. A "
  "second\n"
  "signal exits immediately. Reload signals such as SIGHUP are logged and otherwise ignored.\n\n"
  "Examples:\n"
  "  quorate serve --name n1 --data-dir /var/lib/n1 --initial-nodes n1=db1:7400,n2=db2:7400\n"
  "  quorate serve --config /etc/quorate/node.conf --name n1\n"
  "  quorate serve --config /etc/quorate/node.conf --name n1 --check-config\n\n";

po::options_description all_serve_options() {
  auto out = node_options_description();
  out.add(process_options_description());
  out.add_options()("check-config", service::check_config_help);
  out.add_options()("help,h", "Show this help.");
  return out;
}

/// Rejects a plaintext etcd port on a non-loopback address unless `--insecure` is given, as for the
/// node's own port.
result<void> check_etcd_security(const serve_options& options) {
  const auto& etcd = options.process.etcd;
  const bool has_tls = options.etcd_tls_files().wanted();
  if (etcd == "off" || has_tls || options.node.insecure || is_loopback(*parse_endpoint(etcd)))
    return {};
  if (!options.node.tls_secret_file.empty())
    return make_error(errc::invalid_argument,
                      "--etcd is '" + etcd
                        + "', and --tls-secret doesn't secure that port; give --etcd-cert and "
                          "--etcd-key, or listen on 127.0.0.1, or add --insecure.");
  if (options.node.tls.wanted())
    return make_error(
      errc::invalid_argument,
      "--etcd is '" + etcd
        + "', and with --etcd-tls off, passwords and values cross the network unencrypted; use "
          "--etcd-tls server, or listen on 127.0.0.1, or add --insecure.");
  return make_error(
    errc::invalid_argument,
    "--etcd is '" + etcd
      + "', and without TLS every client that reaches it has full access; give --tls-ca, "
        "--tls-cert and --tls-key, or listen on 127.0.0.1, or add --insecure.");
}

std::vector<setting_warning> setting_warnings(const node_options& node) {
  std::vector<setting_warning> notes;
  for (auto& variable : etcd_env_variable_names())
    notes.push_back({std::move(variable), "Ignored: only 'quorate etcd' reads etcd's variables."});
  const auto is_this_node = [&node](const std::string& entry) {
    const auto name = entry.substr(0, entry.rfind('='));
    return name.substr(0, name.find_last_not_of(" \t") + 1) == node.name;
  };
  const auto& listed = node.initial_nodes;
  if (!listed.empty() && std::none_of(listed.begin(), listed.end(), is_this_node))
    notes.push_back({"--initial-nodes", "This node isn't listed, so it uses the list as seeds."});
  if (!listed.empty() && node.advertise.empty()
      && is_loopback(*parse_endpoint(node.listen_address()))
      && !is_loopback(*parse_endpoint(node.advertised_address())))
    notes.push_back(
      {"--listen", "The node listens on loopback only, but --initial-nodes lists it at "
                     + node.advertised_address() + ". To listen there, omit --listen."});
  return notes;
}

/// Tells systemd when the node has joined and knows a leader, unless the process stops first.
void notify_systemd_when_ready(const std::string& socket_name, service::lifecycle& process) {
  while (!process.wait_for_stop_request(std::chrono::milliseconds{50})) {
    if (const auto status = process.node().status(); !status || !status->leader)
      continue;
    if (const auto sent = notify_ready(socket_name); !sent)
      process.services().log().failed("systemd", sent.error());
    return;
  }
}

result<void> add_etcd_server(service::lifecycle& process, const serve_options& options,
                             const etcd_server_starter& etcd) {
  using stopper = service::lifecycle::server_stopper;
  if (options.process.etcd == "off")
    return {};
  return process.add_server("etcd", options.process.etcd, [&]() -> result<stopper> {
    auto started = etcd(process.node(), options, process.services());
    if (!started)
      return started.error();
    return stopper{[server = std::move(*started)]() mutable { server.reset(); }};
  });
}

result<serve_options> parse_serve_options(const po::variables_map& line, bool is_dev) {
  // A malformed value is reported before any missing option.
  if (auto read = detail::read_option_values(line, process_options{}, process_environment); !read)
    return read.error();
  auto presets = is_dev ? dev::default_node_options() : node_options{};
  auto node = read_options(line, presets);
  if (auto restored = node ? read_restored_cluster_name(node->data_dir) : ""; !restored.empty()) {
    presets.cluster_name = std::move(restored);
    node = read_options(line, presets);
  }
  if (!node)
    return node.error();
  auto process = read_options(line,
                              is_dev ? dev::default_process_options(*node) : presets_beside(*node));
  if (!process)
    return process.error();
  if (process->call_history_bytes != 0 || process->call_payloads || process->call_log)
    return make_error(errc::invalid_argument,
                      "This command hosts no durable entities. Give --call-history, "
                      "--call-payloads and --call-log to the service that hosts them.");
  serve_options out{std::move(*node), std::move(*process)};
  if (auto valid = check_etcd_security(out); !valid)
    return valid.error();
  out.warnings = setting_warnings(out.node);
  return out;
}

} // namespace

tls_options serve_options::etcd_tls_files() const {
  if (process.etcd_tls == "off")
    return {};
  return process.etcd_tls_files.wanted() ? process.etcd_tls_files : node.tls;
}

int report_start_failure(const std::string& subcommand, const error& failure) {
  std::cerr << "quorate " << subcommand << ": " << failure.message << '\n';
  const bool has_advice = failure.message.find(etcd_tls_advice) != std::string::npos
                          || failure.message.rfind("--peer-", 0) == 0;
  if (const auto next = advice_for(failure.code);
      !next.empty() && !has_advice && failure.code != errc::invalid_argument)
    std::cerr << next << '\n';
  return failure.code == errc::invalid_argument ? exit_usage : exit_code_of(failure.code);
}

int run_node(const std::string& subcommand, const serve_options& options,
             const etcd_server_starter& etcd) {
  auto process = std::make_shared<service::lifecycle>(
    service::lifecycle_settings{options.node, options.process});
  service::stop_on_signals(process, exit_code_of);
  const auto started = process->start();
  if (!started || !*started)
    return started ? exit_ok : report_start_failure(subcommand, started.error());
  for (const auto& note : options.warnings)
    process->services().log().setting(note.name, note.message);
  auto serving = add_etcd_server(*process, options, etcd);
  if (serving && subcommand == "dev" && !process->wait_for_stop_request({}))
    serving = dev::start_cluster(process->node(), options.node, std::cout);
  if (!serving) {
    process.reset(); // Writes the rest of the log, so that the error is the last line.
    return report_start_failure(subcommand, serving.error());
  }
  process->services().set_ready(true);
  if (const auto socket_name = process_environment("NOTIFY_SOCKET").value_or("");
      !socket_name.empty())
    notify_systemd_when_ready(socket_name, *process);
  process->wait_for_stop_request();
  const auto stopped = process->stop();
  return stopped ? exit_ok : exit_code_of(stopped.error().code);
}

int serve(int argc, const char* const* argv, const etcd_server_starter& etcd,
          const etcd_server_checker& check_etcd) {
  if (std::string_view{argv[0]} == "etcd")
    return report_start_failure("etcd", exec_etcd_program(argc, argv));
  const std::string subcommand = std::string_view{argv[0]} == "dev" ? "dev" : "serve";
  const auto report = [&subcommand](const error& failure) {
    return report_start_failure(subcommand, failure);
  };
  const auto known = all_serve_options();
  const std::vector<std::string> args(argv + 1, argv + argc);
  const auto line = parse_command_line(args, known);
  if (!line)
    return report(line.error());
  if (line->count("help") > 0) {
    std::cout << (subcommand == "dev" ? dev::usage : usage) << format_help(known);
    return exit_ok;
  }
  const auto options = parse_serve_options(*line, subcommand == "dev");
  if (!options)
    return report(options.error());
  if (!etcd && options->process.etcd != "off")
    return report(exec_etcd_program(argc, argv));
  if (line->count("check-config") == 0)
    return run_node(subcommand, *options, etcd);
  const auto valid = check_config(*options, check_etcd, std::cout, std::cerr);
  return valid ? exit_ok : report(valid.error());
}

} // namespace quorate::app
