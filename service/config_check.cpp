#include "service/config_check.hpp"

#include "platform/sockets.hpp"

#include <quorate/endpoint.hpp>
#include <quorate/node.hpp>
#include <quorate/option_list.hpp>
#include <unistd.h>

#include <cerrno>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

namespace quorate::service {

namespace {

struct named_value {
  std::string option;
  std::string value;
};

std::vector<port_settings> json_ports_of(const process_config& options) {
  auto out = options.service_ports;
  out.push_back(queue_port_of(options.process));
  return out;
}

/// Fails without showing the value, which may be the secret itself instead of its file's path.
result<void> check_secret_files_exist(const process_config& options) {
  std::vector<named_value> files{{"--tls-secret", options.node.tls_secret_file},
                                 {"--tls-key", options.node.tls.key_file},
                                 {"--peer-key-file", options.node.peer_tls.key_file},
                                 {"--peer-client-key-file", options.node.peer_tls.client_key_file}};
  if (options.process.etcd != "off") {
    files.push_back({"--etcd-key", options.process.etcd_tls_files.key_file});
    files.push_back({"--etcd-jwt-key", options.process.etcd_jwt_key});
    files.push_back({"--etcd-jwt-public-key", options.process.etcd_jwt_public_key});
  }
  for (const auto& port : json_ports_of(options))
    if (port.address != "off")
      files.push_back({port.option + "-key", port.own_tls.key_file});
  for (const auto& [option, path] : files)
    if (!path.empty() && ::access(path.c_str(), F_OK) != 0) {
      const auto cause = platform::errno_message(errno);
      auto message = option + ": the file can't be found: ";
      message += cause;
      message += ". Give the path of a file; the value isn't shown, because it may be a secret.";
      return make_error(errc::invalid_argument, std::move(message));
    }
  return {};
}

std::vector<named_value> enabled_listen_addresses(const process_config& options) {
  std::vector<named_value> out;
  for (auto each : {named_value{"--listen", options.node.listen_address()},
                    named_value{"--http", options.process.http},
                    named_value{"--console", options.process.console},
                    named_value{"--etcd", options.process.etcd}})
    if (parse_endpoint(each.value))
      out.push_back(std::move(each));
  for (const auto& port : json_ports_of(options))
    if (parse_endpoint(port.address))
      out.push_back({port.option, port.address});
  return out;
}

endpoint endpoint_of(const named_value& address) {
  auto out = *parse_endpoint(address.value);
  if (out.host == "localhost")
    out.host = "127.0.0.1";
  return out;
}

} // namespace

result<void> check_ports_differ(const process_config& options) {
  const auto addresses = enabled_listen_addresses(options);
  const auto covers = [](const endpoint& wide, const endpoint& other) {
    return wide.host == other.host || wide.host.empty()
           || (wide.host == "0.0.0.0"
               && other.host.find_first_not_of("0123456789.") == other.host.npos);
  };
  for (auto later = addresses.begin(); later != addresses.end(); ++later)
    for (auto earlier = addresses.begin(); earlier != later; ++earlier) {
      const auto a = endpoint_of(*earlier);
      const auto b = endpoint_of(*later);
      if (a.port != 0 && a.port == b.port && (covers(a, b) || covers(b, a)))
        return make_error(errc::invalid_argument, earlier->option + " and " + later->option
                                                    + " both use port " + std::to_string(a.port)
                                                    + "; give each a port of its own.");
    }
  return {};
}

result<void> check_process_config(const process_config& options) {
  auto valid = check_secret_files_exist(options);
  valid = valid ? check_ports_differ(options) : valid;
  for (const auto& port : json_ports_of(options))
    valid = valid ? check_port_security(port, options.node) : valid;
  valid = valid ? check_dashboard_security(options.process, options.node) : valid;
  return valid ? node::check(options.node) : valid;
}

void print_process_config(const process_config& options, std::ostream& out, std::ostream& err) {
  auto shown = options;
  shown.node.listen = options.node.listen_address();
  // The files of a disabled port weren't checked, so they might be secrets instead of paths.
  if (options.process.queue_http == "off")
    shown.process.queue_http_tls_files = {};
  if (options.process.etcd == "off") {
    shown.process.etcd_tls_files = {};
    shown.process.etcd_jwt_key.clear();
    shown.process.etcd_jwt_public_key.clear();
  }
  print_changed_options(shown.node, out, "listen");
  print_changed_options(shown.process, out);
  for (const auto& [option, address] : enabled_listen_addresses(options))
    if (!platform::is_local_address(address))
      err << "warning: " << option << ": " << address
          << " isn't an address of this machine; the node would wait for it.\n";
}

} // namespace quorate::service
