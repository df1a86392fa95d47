#include "service/json_api/json_port.hpp"

#include "platform/bounded_read.hpp"
#include "service/serving_state.hpp"

#include <quorate/endpoint.hpp>
#include <quorate/internal/addresses.hpp>
#include <quorate/internal/secure_server.hpp>

#include <algorithm>
#include <cctype>
#include <set>
#include <utility>

namespace quorate::service {

namespace {

/// The time that a drain allows, in addition to the store's timeout, for receiving a request, its
/// login, and sending the response.
constexpr std::chrono::seconds drain_margin{15};

bool is_exposed_without_consent(const std::string& address, const node_options& node) {
  const auto listen = parse_endpoint(address);
  return listen && !is_loopback(*listen) && !node.insecure;
}

/// Omits the single checks, because they name nodes and addresses.
web::response probe_response(bool ok) {
  return {ok ? 200 : 503, "application/json",
          health_json({ok, {{"ready", ok, "/readyz of the port --http lists the checks"}}})};
}

/// Returns the text of each certificate in a PEM file, without whitespace.
std::set<std::string> pem_certificates_in(const std::string& path) {
  auto pem = platform::read_file_bounded(path, std::size_t{16} << 20).value_or("");
  pem.erase(
    std::remove_if(pem.begin(), pem.end(), [](unsigned char x) { return std::isspace(x) != 0; }),
    pem.end());
  std::set<std::string> out;
  for (auto at = pem.find("-----BEGIN"); at != pem.npos; at = pem.find("-----BEGIN", at + 1))
    out.insert(pem.substr(at, pem.find("-----END", at) - at));
  return out;
}

result<void> check_own_certificate(const port_settings& port) {
  const auto both = port.option + "-cert and " + port.option + "-key";
  if (port.own_tls.certificate_file.empty() || port.own_tls.key_file.empty())
    return make_error(errc::invalid_argument, "The port's own TLS needs both " + both + '.');
  const auto opened = secure_server::open_with_external_ca(port.own_tls, {"http/1.1"}, true);
  if (!opened)
    return make_error(errc::invalid_argument,
                      opened.error().message + " Check " + port.option + "-ca, " + both + '.');
  return {};
}

} // namespace

port_settings queue_port_of(const process_options& process) {
  return {"--queue-http", process.queue_http, process.queue_http_tls_files};
}

json_port_options make_port_options(const std::string& name, const port_settings& port,
                                    const node_options& settings, node& self,
                                    node_service& services) {
  json_port_options out{port.address, {}, settings.deadline, &services};
  auto& server = out.server;
  server.on_overload = [name, &services](const error& cause) {
    services.log().failed(name, cause);
  };
  server.on_certificates = self.certificate_reporter(name);
  server.tls = port.own_tls.wanted() ? port.own_tls : settings.tls;
  if (!port.own_tls.wanted())
    return out;
  server.external_ca = web::external_ca_policy{};
  server.external_ca->common_name_is_user = true;
  server.external_ca->allow_without_common_name = settings.insecure && port.own_tls.ca_file.empty();
  server.on_tls_failure = [name, &services](const error& cause) {
    services.log().failed(name, cause);
    services.set_port_certificate_failure(name, cause);
  };
  server.on_tls_recovery = [name, &services] { services.set_port_certificate_failure(name, {}); };
  return out;
}

json_api make_json_api(std::string name, repetition retry_rule, const json_port_options& port) {
  json_api out{std::move(name), retry_rule};
  out.request_timeout = port.request_timeout;
  if (port.services != nullptr) {
    out.serving = &port.services->serving();
    out.log = &port.services->log();
  }
  return out;
}

result<void> json_port::listen(json_port_options port, json_router& router,
                               std::size_t connections_max, std::size_t body_bytes_max) {
  drain_timeout_ = port.request_timeout + drain_margin;
  auto options = std::move(port.server);
  options.listen = std::move(port.address);
  options.allows_anonymous = true;
  options.limits.connections_max = connections_max;
  options.limits.head_bytes_max = std::size_t{64} << 10; // Cookies and tokens may be large.
  options.limits.body_bytes_max = body_bytes_max;
  options.limits.request_timeout = std::chrono::seconds{30};
  options.on_request = [&router](const web::exchange_ptr& exchange) { router.accept(exchange); };
  options.make_error_response = [&router](int status, const std::string& message,
                                          const web::request& head) {
    return router.refuse(status, message, head);
  };
  if (auto* services = port.services) {
    options.is_draining = [services] { return services->serving().is_stopping(); };
    options.should_abort_drain = [services] { return services->serving().lacks_quorum(); };
    router.add_probe("/readyz", [services] { return probe_response(services->is_ready()); });
    options.on_request = [services, &router](const web::exchange_ptr& exchange) {
      if (router.accept_probe(exchange))
        return;
      services->serving().record_use();
      router.accept(exchange);
    };
  }
  auto started = web::server::start(std::move(options));
  if (!started)
    return started.error();
  server_.emplace(std::move(*started));
  return {};
}

void json_port::stop() {
  if (server_)
    server_->stop(drain_timeout_);
}

bool admits_clients_as_peers(const node_options& node, const std::string& client_ca_file) {
  const auto& peer = node.peer_tls;
  if (!peer.wanted() || client_ca_file.empty() || !peer.allowed_common_names.empty()
      || !peer.allowed_host_names.empty())
    return false;
  const auto of_peers = pem_certificates_in(peer.ca_file);
  const auto of_clients = pem_certificates_in(client_ca_file);
  return std::any_of(of_clients.begin(), of_clients.end(),
                     [&](const std::string& x) { return of_peers.count(x) != 0; });
}

result<void> check_port_security(const port_settings& port, const node_options& node) {
  if (port.address == "off")
    return {};
  if (const auto listen = parse_endpoint(port.address); !listen)
    return make_error(errc::invalid_argument, port.option + ": " + listen.error().message);
  if (admits_clients_as_peers(node, port.own_tls.ca_file))
    return make_error(
      errc::invalid_argument,
      port.option
        + "-ca has the CA of the peers, so its clients could connect as nodes; use another CA, or give --peer-cert-allowed-cn.");
  if (port.own_tls.wanted())
    return check_own_certificate(port);
  if (port.is_default && (!node.tls_secret_file.empty() || node.peer_tls.wanted()))
    return make_error(errc::invalid_argument,
                      "The node's TLS doesn't secure " + port.option
                        + ", so every local user could call that port; give " + port.option
                        + "-cert and " + port.option + "-key, or " + port.option
                        + " off, or accept that with " + port.option + ' ' + port.address + '.');
  if (node.tls.wanted() || !is_exposed_without_consent(port.address, node))
    return {};
  const auto* cause = node.tls_secret_file.empty() ? "that port has no TLS"
                                                   : "--tls-secret doesn't secure that port";
  return make_error(errc::invalid_argument, port.option + " is '" + port.address + "', and " + cause
                                              + "; give " + port.option + "-cert and " + port.option
                                              + "-key, or listen on 127.0.0.1, or add --insecure.");
}

result<void> check_dashboard_security(const process_options& process, const node_options& node) {
  if (process.console != "off" && is_exposed_without_consent(process.console, node))
    return make_error(errc::invalid_argument,
                      "--console is '" + process.console
                        + "', and that port has no TLS; listen on 127.0.0.1, or add --insecure.");
  if (!process.dashboard_data || !is_exposed_without_consent(process.http, node))
    return {};
  return make_error(errc::invalid_argument,
                    "--dashboard-data is on, and --http '" + process.http
                      + "' has no TLS; use --console 127.0.0.1:7403 instead, or add --insecure.");
}

} // namespace quorate::service
