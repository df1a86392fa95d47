#include "apps/quorate/serve.hpp"

#include "quorate/endpoint.hpp"
#include "quorate/error_kind.hpp"
#include "quorate/node.hpp"
#include "quorate/node_options_description.hpp"
#include "service/node_process.hpp"
#include "apps/quorate/command/exit_codes.hpp"
#include "apps/quorate/dev.hpp"
#include "apps/quorate/restored_name.hpp"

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
  "  quorate serve --config /etc/quorate/node.conf --name n1\n\n";

po::options_description all_options() {
  auto out = node_options_description();
  out.add(process_options_description());
  out.add_options()("help", "Show this help.");
  return out;
}

/// The node's own port has the same rule.
result<void> check_etcd(const serve_options& x) {
  const auto& etcd = x.process.etcd;
  const bool has_tls = x.node.tls.wanted() && x.process.etcd_tls != "off";
  if (etcd == "off" || has_tls || x.node.insecure || is_loopback(*parse_endpoint(etcd)))
    return {};
  if (x.node.tls.wanted())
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

result<serve_options> options_from(const po::variables_map& line, bool is_dev) {
  auto presets = is_dev ? dev::node_presets() : node_options{};
  auto node = read_options(line, presets);
  if (auto restored = node ? read_restored_name(node->data_dir) : ""; !restored.empty()) {
    presets.cluster_name = std::move(restored);
    node = read_options(line, presets);
  }
  if (!node)
    return node.error();
  auto process = read_options(line, is_dev ? dev::process_presets(*node) : presets_beside(*node));
  if (!process)
    return process.error();
  serve_options out{std::move(*node), std::move(*process)};
  if (auto valid = check_etcd(out); !valid)
    return valid.error();
  return out;
}

int say_failure(const std::string& verb, const error& why) {
  std::cerr << "quorate " << verb << ": " << why.message << '\n';
  if (const auto next = advice_for(why.code); !next.empty() && why.code != errc::invalid_argument)
    std::cerr << next << '\n';
  return why.code == errc::invalid_argument ? exit_usage : exit_code_of(why.code);
}

int run(const std::string& verb, const serve_options& with, const etcd_starter& etcd) {
  service::process_end end; // Before there are other threads, which inherit what it does to
                            // signals.
  service::node_process what;
  what.node = with.node;
  what.process = with.process;
  what.version = QUORATE_VERSION;
  what.exit_code = exit_code_of;
  what.start_beside = [&](node& of, service::node_service& beside) {
    result<std::shared_ptr<void>> front = std::shared_ptr<void>{};
    if (with.process.etcd != "off")
      front = etcd(of, with, beside);
    if (front && verb == "dev")
      if (auto begun = dev::begin(of, with.node, std::cout); !begun)
        front = begun.error();
    return front;
  };
  const auto outcome = service::run(what, end);
  using kind = service::node_process_outcome::kind;
  if (outcome.what == kind::not_started)
    return say_failure(verb, outcome.why);
  return outcome.what == kind::done ? exit_ok : exit_code_of(outcome.why.code);
}

} // namespace

int serve(int argc, const char* const* argv, const etcd_starter& etcd) {
  const std::string verb = std::string_view{argv[0]} == "dev" ? "dev" : "serve";
  const auto say = [&verb](const error& why) { return say_failure(verb, why); };
  const auto known = all_options();
  const std::vector<std::string> words(argv + 1, argv + argc);
  const auto line = parse_command_line(words, known);
  if (!line)
    return say(line.error());
  if (line->count("help") > 0) {
    std::cout << (verb == "dev" ? dev::usage : usage) << known;
    return exit_ok;
  }
  const auto options = options_from(*line, verb == "dev");
  if (!options)
    return say(options.error());
  if (!etcd && options->process.etcd != "off")
    return say(exec_etcd_program(argc, argv));
  return run(verb, *options, etcd);
}

} // namespace quorate::app
