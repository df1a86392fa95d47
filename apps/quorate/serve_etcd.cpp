// The executable that `quorate serve --etcd` execs: a node with the etcd-compatible server.
#include "service/etcd/rpc/rpc_service.hpp"
#include "service/serving_state.hpp"
#include "apps/quorate/etcd_config/etcd_command.hpp"
#include "apps/quorate/private_files.hpp"
#include "apps/quorate/serve.hpp"
#include "apps/quorate/standard_streams.hpp"

#include <quorate/certificates.hpp>
#include <quorate/endpoint.hpp>
#include <quorate/etcd.hpp>
#include <quorate/internal/certificates.hpp>

#include <string>
#include <utility>
#include <vector>

namespace {

namespace app = quorate::app;

/// Returns a warning if the certificate doesn't name the URL's host, or else an empty string.
/// Unlike nodes, etcd clients verify the host name.
std::string certificate_host_warning(const std::string& certificate_file, const std::string& url) {
  const auto address = quorate::parse_endpoint(url.substr(url.find("//") + 2));
  const auto pem = app::read_small_file(certificate_file, app::pem_bytes_max);
  if (!address || !pem)
    return {};
  const auto named = quorate::certificate_is_for(*pem, address->host);
  if (!named || *named)
    return {};
  return "The certificate doesn't name " + address->host
         + ", so etcd clients will reject it; 'quorate cert node NAME --host " + address->host
         + "' creates a suitable certificate.";
}

quorate::etcd::server_options server_options_of(const app::serve_options& config) {
  quorate::etcd::server_options options;
  options.listen = config.process.etcd;
  options.advertise = config.process.etcd_advertise;
  options.tls = config.etcd_tls_files();
  options.external_ca = config.process.etcd_tls_files.wanted();
  options.common_name_auth = config.process.etcd_common_name_auth;
  options.metrics_without_auth = config.process.metrics_without_auth;
  options.allowed_hosts = config.process.allowed_hosts;
  options.anonymous_access = config.etcd_port.anonymous_access;
  options.extra_urls = config.etcd_port.extra_urls;
  options.metrics_urls = config.etcd_port.metrics_urls;
  options.advertise_scheme = config.etcd_port.advertise_scheme;
  options.certificate_optional = config.process.etcd_tls == "server";
  options.tokens = {config.process.etcd_token_ttl, config.process.etcd_jwt_key,
                    config.process.etcd_jwt_public_key, config.process.etcd_jwt_method};
  options.progress_interval = config.process.etcd_progress_interval;
  options.request_bytes_max = static_cast<std::size_t>(config.process.etcd_request_bytes_max);
  options.election_timeout = config.node.tick * config.node.election_ticks;
  return options;
}

quorate::error with_etcd_tls_advice(const app::serve_options& config, quorate::error failure) {
  if (config.process.etcd_tls_files.wanted() && failure.code == quorate::errc::tls_unusable)
    failure.message += std::string{'\n'} + app::etcd_tls_advice;
  return failure;
}

quorate::result<std::vector<app::setting_warning>> check_etcd_server(
  const app::serve_options& config) {
  const auto options = server_options_of(config);
  if (const auto valid = quorate::etcd::server::check(options); !valid)
    return with_etcd_tls_advice(config, valid.error());
  std::vector<app::setting_warning> out;
  const auto url = "https://" + (options.advertise.empty() ? options.listen : options.advertise);
  if (auto warning = certificate_host_warning(options.tls.certificate_file, url);
      !warning.empty() && !options.external_ca)
    out.push_back({"--etcd", std::move(warning)});
  return out;
}

quorate::result<std::shared_ptr<void>> start_etcd_server(quorate::node& node,
                                                         const app::serve_options& config,
                                                         quorate::service::node_service& services) {
  auto options = server_options_of(config);
  const bool has_node_tls = options.tls.wanted() && !options.external_ca;
  options.metrics = [&services] { return services.metrics(); };
  options.is_draining = [&services] { return services.serving().is_stopping(); };
  options.on_readiness_probe = [&services] { services.serving().record_use(); };
  // Log TLS failures only if the etcd port has its own certificate. The node already reports
  // problems with the node certificate.
  const bool has_own_certificate = options.external_ca;
  if (has_own_certificate) {
    options.on_tls_failure = [&services](const quorate::error& failure) {
      services.log().failed("etcd_certificate", failure);
      services.set_port_certificate_failure(failure);
    };
    options.on_tls_recovery = [&services] { services.set_port_certificate_failure({}); };
  }
  options.on_overload = [&services](const quorate::error& cause) {
    services.log().failed("etcd", cause);
  };
  auto server = quorate::etcd::server::start(node, std::move(options));
  if (!server)
    return with_etcd_tls_advice(config, server.error());
  const auto& url = server->url();
  services.log().serves_etcd(
    url,
    has_node_tls ? certificate_host_warning(config.node.tls.certificate_file, url) : std::string{});
  return std::shared_ptr<void>{std::make_shared<quorate::etcd::server>(std::move(*server))};
}

} // namespace

int main(int argc, char** argv) {
  app::reserve_standard_streams();
  // `argv[1]` is the subcommand, as in `quorate`.
  if (argc > 1 && std::string_view{argv[1]} == "etcd")
    return app::exit_code_after_flush(app::etcd_config::etcd_command(
      {argv + 2, argv + argc}, quorate::etcd::reported_etcd_version, start_etcd_server));
  return app::exit_code_after_flush(
    app::serve(argc - 1, argv + 1, start_etcd_server, check_etcd_server));
}
