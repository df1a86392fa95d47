// Implements the public `node` class.
#include "quorate/node.hpp"

#include "actors/node/network_setup.hpp"
#include "actors/node/node_request.hpp"
#include "actors/node/node_state.hpp"
#include "actors/node/simulated_disk.hpp"
#include "actors/node/subscription_signals.hpp"
#include "actors/process/data_directory.hpp"
#include "actors/process/etcd_data.hpp"
#include "actors/process/file_limit.hpp"
#include "actors/process/host.hpp"
#include "actors/process/paths.hpp"
#include "actors/process/simulation_hooks.hpp"
#include "actors/sharding/calls/call_host.hpp"
#include "platform/crash_hook.hpp"
#include "platform/sockets.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/storage/memory_store.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

namespace quorate {

namespace {

/// Replaces port 0 in `address` with `port`. Leaves other ports unchanged.
std::string replace_zero_port(const std::string& address, std::uint16_t port) {
  const auto colon = address.rfind(':');
  return address.substr(colon) == ":0" ? address.substr(0, colon + 1) + std::to_string(port)
                                       : address;
}

result<actors::disk> make_node_disk(const node_options& options) {
  if (options.storage != nullptr)
    return actors::disk{options.storage};
  if (!options.data_dir.empty() && api::active_simulation != nullptr) {
    const auto disk = std::make_shared<api::simulated_disk>(*api::active_simulation,
                                                            options.data_dir);
    return actors::disk{disk, nullptr, disk};
  }
  if (options.data_dir.empty())
    return actors::disk{std::make_shared<storage::memory_store>()};
  if (auto usable = api::check_no_etcd_data(options); !usable)
    return usable.error();
  return api::disk_at(options.data_dir, options.disk_reserve_bytes);
}

/// Loads the node's credentials. Rejects another node's certificate, which all peers would refuse.
result<std::shared_ptr<network::tls_files>> load_node_tls_files(const node_options& options,
                                                                const tls::identity& self) {
  if (!options.tls_secret_file.empty())
    return api::open_tls_secret(options.tls_secret_file, self);
  if (options.peer_tls.wanted())
    return api::open_peer_tls_files(options.peer_tls, self);
  return api::open_tls_files(options.tls, [&self](const tls::identity& certified) {
    return certified == self ? std::string{} : ", but this node is " + tls::to_uri(self);
  });
}

} // namespace

result<void> node::check(const node_options& options) {
  if (auto valid = options.validate(); !valid)
    return valid;
  const tls::identity self{options.cluster_name, wire::peer_role::node, options.name};
  if (auto tls = load_node_tls_files(options, self); !tls)
    return tls.error();
  if (options.data_dir.empty())
    return {};
  auto absolute = options;
  auto usable = api::make_absolute(absolute.data_dir);
  usable = usable ? api::check_no_etcd_data(absolute) : usable;
  return usable ? api::check_directory_access(absolute.data_dir) : usable;
}

result<node> node::start(node_options options) {
  return start_in(nullptr, std::move(options));
}

result<node> node::start(node_options options, caf::actor_system& host) {
  if (auto fit = api::can_host(host); !fit)
    return fit.error();
  return start_in(&host, std::move(options));
}

result<node> node::start_in(caf::actor_system* host, node_options options) {
  if (auto valid = options.validate(); !valid)
    return valid.error();
  if (auto whole = api::make_absolute(options.data_dir); !whole)
    return whole.error();
  if (auto whole = api::make_absolute(options.tls); !whole)
    return whole.error();
  if (auto can = api::check_startup_resources(api::system_options_of(options, nullptr), host); !can)
    return can.error();
  const tls::identity self{options.cluster_name, wire::peer_role::node, options.name};
  auto tls = load_node_tls_files(options, self);
  if (!tls)
    return tls.error();
  auto storage = make_node_disk(options);
  if (!storage)
    return storage.error();
  auto socket = platform::listen_on(options.listen_address());
  if (!socket)
    return socket.error();
  const auto address = replace_zero_port(options.advertised_address(),
                                         platform::local_endpoint(socket->get()).port);
  if (address.size() > limits::name_bytes_max)
    return make_error(errc::invalid_argument,
                      "advertise: " + address + " is too long; the limit is "
                        + std::to_string(limits::name_bytes_max) + " bytes, including the port.");
  auto hello = api::make_hello(self);
  hello.address = address;
  node made{std::make_unique<state>(std::move(options), address,
                                    std::make_shared<actors::local_hello>(std::move(hello)),
                                    std::move(*tls), host)};
  made.state_->start(std::move(*storage), socket->release());
  return made;
}

node::node(std::unique_ptr<state> from) : state_(std::move(from)) {
  // nop
}

node::node(node&&) noexcept = default;

node& node::operator=(node&& other) noexcept {
  if (this != &other)
    api::destroy_outside_callbacks(std::exchange(state_, std::move(other.state_)));
  return *this;
}

node::~node() {
  api::destroy_outside_callbacks(std::move(state_));
}

const std::string& node::name() const noexcept {
  return state_->options().name;
}

const std::string& node::address() const noexcept {
  return state_->address();
}

const std::string& node::listen_address() const noexcept {
  return state_->listen_address();
}

std::optional<std::int64_t> node::certificate_expires_s() const {
  auto* files = state_->tls();
  return files != nullptr ? std::optional{files->current()->expires_at_s()} : std::nullopt;
}

error node::certificate_failure() const {
  auto* files = state_->tls();
  return files != nullptr ? files->failure() : error{};
}

std::function<void(std::vector<certificate_in_use>)> node::certificate_reporter(
  std::string port) const {
  std::replace(port.begin(), port.end(), ' ', '_');
  return [registry = state_->certificates(),
          port = std::move(port)](std::vector<certificate_in_use> certificates) {
    registry->set(port, std::move(certificates));
  };
}

result<membership_change> node::provision(const membership_policy& policy) {
  return provision(policy, false);
}

result<membership_change> node::provision(const membership_policy& policy, bool force) {
  const membership::provision_request request{state_->options().cluster_name, policy};
  const auto reply = force ? state_->request<ops::provision_reply>(
                       membership::forced_provision_request{request})
                           : state_->request<ops::provision_reply>(request);
  if (!reply)
    return reply.error();
  if (reply->refusal.code != errc::none)
    return reply->refusal;
  return membership_change{reply->changed, config_version{1}};
}

result<void> node::stop() {
  return state_->stop(std::nullopt);
}

result<void> node::stop(std::chrono::milliseconds job_timeout) {
  return state_->stop(job_timeout);
}

void disable_fatal_signal_handlers() noexcept {
  platform::crash_hook::disable_signal_handlers();
}

result<node_status> node::status() {
  return state_->status();
}

std::function<term()> node::term_source() const {
  return [own = state_->current_term()] { return own->load(std::memory_order_relaxed); };
}

result<node_diagnostics> node::diagnostics() {
  auto out = state_->request<node_diagnostics>(actors::diagnostics_request{});
  if (!out)
    return out;
  out->few_files = api::check_file_limit(state_->options());
  for (const auto& [shards, counts] : state_->sharding()->shard_counts_by_set())
    for (const auto number : counts.stuck_shards)
      out->hanging_shards.push_back(shards + '/' + std::to_string(number));
  out->hanging_calls = state_->sharding()->shard_call_host()->stuck_calls();
  out->refused_nested_calls = state_->sharding()->shard_call_host()->starved_call_count();
  return out;
}

result<node_status> node::status_of(const std::string& address, std::chrono::milliseconds timeout) {
  if (address == state_->address())
    return state_->status();
  return api::request_from_node<node_status>(state_->system(), address, ops::status_request{},
                                             std::min(timeout, state_->options().deadline));
}

void node::serves(const std::string& protocol, const std::string& where) {
  state_->protocols().set_location(protocol, where);
}

result<void> node::wait_until_joined(std::chrono::milliseconds timeout) {
  return state_->wait_until_joined(timeout);
}

quorate::client node::client() {
  return quorate::client{
    std::make_shared<quorate::client::state>(state_->open_client(), state_->sharding())};
}

quorate::membership_client node::membership() {
  return quorate::membership_client{std::make_shared<quorate::membership_client::state>(
    state_->open_client(), state_->next_seed())};
}

membership_subscription node::subscribe(std::function<void(const membership_event&)> on_event,
                                        subscription_options options) {
  return membership_subscription{state_->system().subscribe(std::move(on_event), options)};
}

void node::subscribe_refusals(
  std::function<void(const refusal_record&, std::uint64_t)> on_refusal) {
  state_->system().subscribe_refusals(std::move(on_refusal));
}

refusal_subscription node::watch_refusals(
  std::function<void(const refusal_record&, std::uint64_t)> on_refusal) {
  return refusal_subscription{state_->system().watch_refusals(std::move(on_refusal))};
}

void node::set_problem_log(std::function<void(const handler_problem&)> log) {
  state_->sharding()->problems().set_sink(std::move(log));
}

void node::set_disk_space_log(std::function<void(disk_room)> log) {
  state_->disk_log().set_log(std::move(log));
}

result<leader_task> node::run_on_leader(leader_callbacks callbacks) {
  const auto handle = state_->actor_handle();
  if (!handle)
    return api::node_stopped_error();
  auto [task, user] = state_->system().start_leader_task(std::move(callbacks));
  if (!task)
    return api::node_stopped_error();
  actors::send_as(task, handle, actors::attach_leader_task{});
  return leader_task{std::move(user)};
}

} // namespace quorate
