#include "actors/node/network_setup.hpp"

#include "actors/network/calls/call_network.hpp"
#include "actors/network/tls_files.hpp"
#include "actors/process/paths.hpp"
#include "runtime/wire/handshake.hpp"

#include <utility>

namespace quorate::api {

result<std::shared_ptr<network::tls_files>> open_tls_files(const tls_options& options,
                                                           const certificate_check& check) {
  if (!options.wanted())
    return std::shared_ptr<network::tls_files>{};
  auto files = network::tls_files::open(options);
  if (!files)
    return files;
  const auto& self = (*files)->current()->local_identity();
  if (const auto mismatch = check(self); !mismatch.empty())
    return make_error(errc::tls_unusable, "certificate_file: " + options.certificate_file
                                            + " belongs to " + tls::to_uri(self) + mismatch + '.');
  return files;
}

result<std::shared_ptr<network::tls_files>> open_tls_secret(std::string path, tls::identity self) {
  if (auto absolute = make_absolute(path); !absolute)
    return absolute.error();
  return network::tls_files::open_secret(path, std::move(self));
}

result<std::shared_ptr<network::tls_files>> open_peer_tls_files(peer_tls_options options,
                                                                tls::identity self) {
  for (auto* path : {&options.ca_file, &options.certificate_file, &options.key_file,
                     &options.client_certificate_file, &options.client_key_file, &options.crl_file})
    if (auto absolute = make_absolute(*path); !absolute)
      return absolute.error();
  return network::tls_files::open_ordinary(options, std::move(self));
}

wire::hello make_hello(tls::identity self) {
  wire::hello out;
  out.versions = membership::this_build;
  out.cluster_name = std::move(self.cluster_name);
  out.role = self.role;
  out.name = std::move(self.name);
  out.limits = wire::local_link_limits(out.role);
  return out;
}

std::shared_ptr<network::call_network> make_shard_call_network(
  const network::network_settings& settings, std::shared_ptr<actors::local_hello> self) {
  return std::make_shared<network::call_network>(
    network::call_network_options{std::move(self), settings.tls, settings.handshake_timeout_ms,
                                  settings.heartbeat_ms, settings.timeout_ms});
}

} // namespace quorate::api
