// Implements `remote_cluster`: connections and blocking requests to nodes in other processes.
#include "quorate/remote_cluster.hpp"

#include "actors/node/network_setup.hpp"
#include "actors/node/node_request.hpp"
#include "actors/process/facade.hpp"
#include "actors/process/paths.hpp"
#include "actors/process/seed.hpp"
#include "actors/process/settings.hpp"
#include "actors/process/system.hpp"
#include "actors/sharding/process_name.hpp"
#include "runtime/wire/forwarding.hpp"

#include <algorithm>
#include <mutex>
#include <utility>

namespace quorate {

namespace {

/// Explains why the certificate doesn't match the client's options. Returns "" if it matches.
std::string describe_certificate_mismatch(const remote_options& options,
                                          const tls::identity& certified) {
  if (certified.role == wire::peer_role::node)
    return "; to connect from outside the cluster, use a client or operator certificate";
  if (!options.name.empty() && options.name != certified.name)
    return "; the name given is " + options.name;
  if (!options.cluster_name.empty() && options.cluster_name != certified.cluster_name)
    return "; the cluster given is " + options.cluster_name;
  return {};
}

/// Returns the identity in the client's certificate. Without TLS, roles can't be verified, so every
/// client acts as an operator.
tls::identity identity_of(const remote_options& options, network::tls_files* tls) {
  if (tls != nullptr)
    return tls->current()->local_identity();
  return {options.cluster_name, wire::peer_role::operator_,
          options.name.empty() ? "unnamed" : options.name};
}

result<std::shared_ptr<network::tls_files>> load_client_tls_files(const remote_options& options) {
  if (options.tls.wanted()
      && network::tls_files::is_ordinary_certificate(options.tls.certificate_file))
    return api::open_peer_tls_files({options.tls}, identity_of(options, nullptr));
  if (options.tls_secret_file.empty())
    return api::open_tls_files(options.tls, [&options](const tls::identity& certified) {
      return describe_certificate_mismatch(options, certified);
    });
  auto self = identity_of(options, nullptr);
  if (self.cluster_name.empty())
    self.cluster_name = node_options{}.cluster_name;
  return api::open_tls_secret(options.tls_secret_file, std::move(self));
}

api::system_options system_options_of(const remote_options& from,
                                      std::shared_ptr<network::tls_files> tls) {
  api::system_options converted;
  converted.worker_threads = from.worker_threads;
  auto settings = api::make_network_settings(from);
  settings.own_hello = std::make_shared<actors::local_hello>(
    api::make_hello(identity_of(from, tls.get())));
  settings.tls = std::move(tls);
  settings.cluster_addresses = from.addresses;
  auto caller = settings.own_hello->get();
  if (settings.tls == nullptr) // With TLS, the name comes from the certificate.
    caller.name = from.work_name;
  settings.shard_call_network = api::make_shard_call_network(
    settings, std::make_shared<actors::local_hello>(std::move(caller)));
  converted.network = std::make_shared<const network::network_settings>(std::move(settings));
  return converted;
}

} // namespace

class remote_cluster::state {
public:
  state(remote_options options, std::shared_ptr<network::tls_files> tls)
    : options_(std::move(options)),
      rng_(api::draw_seed()),
      system_(system_options_of(options_, std::move(tls))),
      sharding_host_(
        system_.make_sharding_host({options_.work_name, options_.work_lease, options_.deadline, {}},
                                   api::caller_options(options_), next_seed())) {
    // nop
  }

  /// Sends a request to the node at `address`, and waits for the reply.
  template <class Reply, class Request>
  result<Reply> request(const std::string& address, Request message,
                        std::chrono::milliseconds timeout,
                        std::chrono::milliseconds connect_timeout = {}) {
    return api::request_from_node<Reply>(system_, address, std::move(message), timeout,
                                         connect_timeout);
  }

  /// Reads the status of one node. If it can't be reached from here, other nodes forward the
  /// request.
  result<node_status> status_of(const std::string& address, std::chrono::milliseconds timeout) {
    using std::chrono::steady_clock;
    const auto until = steady_clock::now() + timeout;
    constexpr std::chrono::seconds connect_timeout{1};
    auto direct = request<node_status>(address, ops::status_request{}, timeout, connect_timeout);
    if (direct || direct.error().code != errc::unreachable)
      return direct;
    const wire::forward_request forwarded{address,
                                          wire::encode_for_forwarding(ops::status_request{})};
    auto failure = direct.error();
    for (const auto& forwarder : options_.addresses) {
      const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
        until - steady_clock::now());
      if (forwarder == address || left.count() <= 0)
        continue;
      auto status = request<node_status>(forwarder, forwarded, left, connect_timeout);
      if (status)
        return status;
      // If forwarding failed too, the forwarder's error is the more informative one.
      if (status.error().message.rfind(address, 0) == 0)
        failure = status.error();
    }
    return failure;
  }

  void set_deadline(std::chrono::steady_clock::time_point end) {
    system_.deadline().set(end);
  }

  std::shared_ptr<api::client_handle> open_client() {
    return system_.open_client(api::caller_options(options_), next_seed());
  }

  std::uint64_t next_seed() {
    const std::lock_guard guard{mutex_};
    return rng_.next();
  }

  const remote_options& options() const noexcept {
    return options_;
  }
  const std::shared_ptr<api::sharding_host>& sharding() const noexcept {
    return sharding_host_;
  }

private:
  const remote_options options_;
  std::mutex mutex_; ///< Guards `rng_`.
  base::random rng_;
  api::system system_;
  const std::shared_ptr<api::sharding_host> sharding_host_;
};

result<remote_cluster> remote_cluster::connect(remote_options options) {
  if (auto valid = options.validate(); !valid)
    return valid.error();
  options.work_name = api::process_name_or_default(options.work_name);
  if (auto resolved = api::make_absolute(options.tls); !resolved)
    return resolved.error();
  if (auto startable = api::check_startup_resources(system_options_of(options, nullptr));
      !startable)
    return startable.error();
  auto tls = load_client_tls_files(options);
  if (!tls)
    return tls.error();
  return remote_cluster{std::make_unique<state>(std::move(options), std::move(*tls))};
}

remote_cluster::remote_cluster(std::unique_ptr<state> from) : state_(std::move(from)) {
  // nop
}

remote_cluster::remote_cluster(remote_cluster&&) noexcept = default;

remote_cluster& remote_cluster::operator=(remote_cluster&& other) noexcept {
  if (this != &other)
    api::destroy_outside_callbacks(std::exchange(state_, std::move(other.state_)));
  return *this;
}

remote_cluster::~remote_cluster() {
  api::destroy_outside_callbacks(std::move(state_));
}

quorate::client remote_cluster::client() {
  return quorate::client{
    std::make_shared<quorate::client::state>(state_->open_client(), state_->sharding())};
}

quorate::membership_client remote_cluster::membership() {
  return quorate::membership_client{std::make_shared<quorate::membership_client::state>(
    state_->open_client(), state_->next_seed())};
}

void remote_cluster::set_deadline(std::chrono::steady_clock::time_point end) {
  state_->set_deadline(end);
}

result<node_status> remote_cluster::status(const std::string& address,
                                           std::chrono::milliseconds timeout) {
  const auto deadline = state_->options().deadline;
  timeout = timeout.count() > 0 ? std::min(timeout, deadline) : deadline;
  if (!address.empty())
    return state_->status_of(address, timeout);
  result<node_status> last = make_error(errc::unreachable);
  for (const auto& each : state_->options().addresses)
    if (last = state_->request<node_status>(each, ops::status_request{}, timeout); last)
      return last;
  return last;
}

result<membership_change> remote_cluster::provision(const std::string& address,
                                                    const membership_policy& policy) {
  return provision(address, policy, false);
}

result<membership_change> remote_cluster::provision(const std::string& address,
                                                    const membership_policy& policy, bool force) {
  if (address.empty())
    return make_error(errc::invalid_argument,
                      "Give the address of the one node that should bootstrap the cluster.");
  const membership::provision_request request{state_->options().cluster_name, policy};
  const auto timeout = state_->options().deadline;
  const auto reply = force ? state_->request<ops::provision_reply>(
                       address, membership::forced_provision_request{request}, timeout)
                           : state_->request<ops::provision_reply>(address, request, timeout);
  if (!reply)
    return reply.error();
  if (reply->refusal.code != errc::none)
    return reply->refusal;
  return membership_change{reply->changed, config_version{1}};
}

} // namespace quorate
