// The program that `quorate serve --etcd` becomes: the same, with etcd's protocol beside the node.
#include "etcd/front.hpp"
#include "etcd/rpc/calls.hpp"
#include "apps/quorate/etcd_config/etcd_command.hpp"
#include "apps/quorate/private_files.hpp"
#include "apps/quorate/serve.hpp"
#include "apps/quorate/standard_streams.hpp"

#include <quorate/certificates.hpp>
#include <quorate/endpoint.hpp>

#include <string>
#include <utility>

namespace {

namespace app = quorate::app;

/// Clients of etcd look for the host's name in a certificate, which nodes don't. Empty: it is
/// there.
std::string objection_to(const std::string& certificate_file, const std::string& url) {
  const auto at = quorate::parse_endpoint(url.substr(url.find("//") + 2));
  const auto pem = app::read_small_file(certificate_file, app::pem_bytes_max);
  if (!at || !pem)
    return {};
  const auto named = quorate::certificate_is_for(*pem, at->host);
  if (!named || *named)
    return {};
  return "The certificate doesn't name " + at->host
         + ", so etcd clients will reject it; 'quorate cert node NAME --host " + at->host
         + "' creates a suitable certificate.";
}

quorate::result<std::shared_ptr<void>> start_front(quorate::node& of,
                                                   const app::serve_options& with,
                                                   quorate::service::node_service& beside) {
  quorate::etcd::front_options options;
  options.listen = with.process.etcd;
  options.advertise = with.process.etcd_advertise;
  options.tls = with.etcd_tls_files();
  options.external_ca = with.process.etcd_tls_files.wanted();
  const bool has_node_tls = options.tls.wanted() && !options.external_ca;
  options.common_name_auth = with.process.etcd_common_name_auth;
  options.metrics_without_auth = with.process.metrics_without_auth;
  options.anonymous_access = with.etcd_port.anonymous_access;
  options.extra_urls = with.etcd_port.extra_urls;
  options.metrics_urls = with.etcd_port.metrics_urls;
  options.advertise_scheme = with.etcd_port.advertise_scheme;
  options.certificate_optional = with.process.etcd_tls == "server";
  options.tokens = {with.process.etcd_token_ttl, with.process.etcd_jwt_key,
                    with.process.etcd_jwt_public_key, with.process.etcd_jwt_method};
  options.progress_interval = with.process.etcd_progress_interval;
  options.metrics = [&beside] { return beside.metrics(); };
  if (options.external_ca) // The node reports failures of its own files.
    options.on_tls_failure = [&beside](const quorate::error& failure) {
      beside.log().failed("etcd_certificate", failure);
    };
  auto made = quorate::etcd::front::start(of, std::move(options));
  if (!made)
    return made.error();
  const auto& url = made->url();
  beside.log().serves_etcd(url, has_node_tls ? objection_to(with.node.tls.certificate_file, url)
                                             : std::string{});
  return std::shared_ptr<void>{std::make_shared<quorate::etcd::front>(std::move(*made))};
}

} // namespace

int main(int argc, char** argv) {
  app::hold_standard_streams();
  // Behind the program's name comes the verb, as after `quorate`.
  if (argc > 1 && std::string_view{argv[1]} == "etcd")
    return app::with_output_written(
      app::etcd_config::etcd_command({argv + 2, argv + argc}, quorate::etcd::version, start_front));
  return app::with_output_written(app::serve(argc - 1, argv + 1, start_front));
}
