#include "actors/node/node_state.hpp"

#include "quorate/internal/addresses.hpp"
#include "actors/network/calls/call_network.hpp"
#include "actors/node/join_wait_actor.hpp"
#include "actors/node/network_setup.hpp"
#include "actors/node/procedure_watchdog.hpp"
#include "actors/process/file_limit.hpp"
#include "actors/process/seed.hpp"
#include "actors/process/settings.hpp"
#include "actors/process/simulation_hooks.hpp"
#include "actors/sharding/calls/call_host.hpp"
#include "platform/sockets.hpp"
#include "runtime/base/tables/metrics.hpp"
#include "runtime/options/table.hpp"

#include <algorithm>
#include <future>
#include <vector>

namespace quorate {

namespace api {

namespace {

/// Returns the configured seeds plus the addresses of the initial nodes.
std::vector<std::string> seeds_of(const node_options& options) {
  auto out = options.seeds;
  for (const auto& node : options::initial_nodes_of(options))
    if (std::find(out.begin(), out.end(), node.address) == out.end())
      out.push_back(node.address);
  return out;
}

std::shared_ptr<const network::network_settings> make_node_network_settings(
  const node_options& options, const std::string& address,
  std::shared_ptr<actors::local_hello> self, std::shared_ptr<network::tls_files> tls) {
  auto settings = make_network_settings(options);
  settings.tls = std::move(tls);
  settings.own_hello = std::move(self);
  settings.cluster_addresses = seeds_of(options);
  if (std::find(settings.cluster_addresses.begin(), settings.cluster_addresses.end(), address)
      == settings.cluster_addresses.end())
    settings.cluster_addresses.insert(settings.cluster_addresses.begin(), address);
  settings.connections_max = options.connections_max;
  settings.shard_call_network = make_shard_call_network(settings, settings.own_hello);
  return std::make_shared<const network::network_settings>(std::move(settings));
}

} // namespace

system_options system_options_of(const node_options& from,
                                 std::shared_ptr<const network::network_settings> network) {
  system_options converted;
  converted.worker_threads = from.worker_threads;
  converted.ticker = {from.tick};
  converted.storage_threads = from.data_dir.empty() && from.storage == nullptr ? 0 : 1;
  converted.network = std::move(network);
  return converted;
}

} // namespace api

node::state::state(node_options options, std::string address,
                   std::shared_ptr<actors::local_hello> self,
                   std::shared_ptr<network::tls_files> tls, caf::actor_system* host)
  : options_(std::move(options)),
    address_(std::move(address)),
    network_settings_(
      api::make_node_network_settings(options_, address_, std::move(self), std::move(tls))),
    rng_(api::draw_seed()),
    system_(api::system_options_of(options_, network_settings_), host),
    sharding_host_(
      system_.make_sharding_host({options_.name, options_.work_lease, options_.deadline, address_},
                                 client_options(), next_seed())),
    report_notice_(api::make_notice_reporter(options_, system_.make_callback_queue())),
    exit_reporter_(std::make_shared<api::exit_reporter>(report_notice_)) {
  // nop
}

node::state::~state() {
  exit_reporter_->expect_exit();
}

void node::state::start(actors::disk storage, int socket) {
  listen_address_ = to_string(platform::local_endpoint(socket));
  actors::node_setup setup;
  setup.options = api::driver_options(options_);
  setup.options.name = options_.name;
  setup.options.has_exposed_port = setup.options.has_plaintext_port
                                     ? !is_loopback(platform::local_endpoint(socket))
                                     : options_.peer_tls.admits_clients;
  setup.options.procedures = api::wrap_with_watchdog(setup.options.procedures, network_settings_,
                                                     options_.tick * options_.election_ticks);
  setup.options.address = address_;
  for (const auto& seed : api::seeds_of(options_))
    if (seed != address_) // A node must not query itself as a seed.
      setup.options.seeds.push_back(seed);
  setup.options.parked = options_.parked;
  setup.options.zone = options_.zone;
  if (options::is_initial_node(options_)) // Other nodes use the list only as seeds.
    setup.options.initial_nodes = options::initial_nodes_of(options_);
  setup.options.initial_policy = options::initial_policy_of(options_);
  setup.options.versions.feature_level = static_cast<std::uint16_t>(options_.feature_level);
  setup.controller = api::controller_settings(options_);
  setup.storage = std::move(storage);
  setup.seed = next_seed();
  setup.network = network_settings_;
  setup.in_memory = options_.data_dir.empty() && options_.storage == nullptr;
  setup.options.versions.kind = options_.role == "worker" ? node_kind::worker
                                : setup.in_memory         ? node_kind::in_memory
                                                          : node_kind::durable;
  setup.options.versions.has_custom_storage = options_.storage != nullptr;
  setup.measures_memory = api::active_simulation == nullptr;
  setup.slow_request_ms = static_cast<std::uint64_t>(options_.slow_request.count());
  setup.on_notice = [report = report_notice_, disk_log = disk_log_](notice event) {
    if (event.kind == notice_kind::room)
      disk_log->on_change(event.room);
    report(std::move(event));
  };
  const auto reporter_of = [this](notice_kind kind) {
    return [kind, report = report_notice_](const error& reason) {
      notice met;
      met.kind = kind;
      met.why = reason;
      report(std::move(met));
    };
  };
  network_settings_->foreign_clusters->on_new_refusal = reporter_of(notice_kind::other_cluster);
  network_settings_->unsupported_peers->on_new_refusal = reporter_of(notice_kind::unsupported_peer);
  node_ = system_.start_node(std::move(setup));
  actors::exit_listeners_of(node_).add(
    [end = exit_reporter_](const caf::error& reason) { end->on_node_exit(reason); });
  system_.listen(socket, node_);
  api::report_low_file_limit(options_, report_notice_);
}

result<node_status> node::state::status() {
  auto out = request<node_status>(ops::status_request{});
  if (out) {
    add_sharding_counters(*out);
    certificates()->add_to(*out, tls());
  }
  if (out || out.error().code != errc::node_halted)
    return out;
  node_status ended;
  ended.name = options_.name;
  ended.address = address_;
  ended.position = "unknown";
  ended.halted = out.error();
  return ended;
}

/// Adds the shard, job and call counters, which the node's actor doesn't have.
void node::state::add_sharding_counters(node_status& report) const {
  using base::metric;
  for (const auto& [shards, counts] : sharding_host_->shard_counts_by_set()) {
    base::append_counter(report.counters, metric::shards_begun_total, counts.acquired_total,
                         shards);
    base::append_counter(report.counters, metric::shards_hanging, counts.stuck_shards.size(),
                         shards);
    base::append_counter(report.counters, metric::shards_held, counts.owned_count, shards);
  }
  for (const auto& [queue, counts] : sharding_host_->job_counts_by_queue()) {
    base::append_counter(report.counters, metric::jobs_done_total, counts.done_total, queue);
    base::append_counter(report.counters, metric::jobs_failed_total, counts.failed_total, queue);
    base::append_counter(report.counters, metric::jobs_running, counts.running, queue);
    base::append_counter(report.counters, metric::jobs_worker_errors_total, counts.problems_total,
                         queue);
  }
  api::add_counters(report.counters, *sharding_host_->shard_call_host());
}

error node::state::exit_error() const {
  auto cause = exit_reporter_->wait_for_exit_error();
  return cause.code != errc::none ? cause : api::node_stopped_error();
}

result<void> node::state::wait_until_joined(std::chrono::milliseconds timeout) {
  if (auto may = api::check_may_block(); !may)
    return may;
  auto actor = actor_handle();
  if (!actor)
    return api::node_stopped_error();
  api::reply_promise<void> promise;
  auto future = promise.future();
  actors::join_wait wait;
  wait.nodes.emplace_back(options_.name, std::move(actor));
  wait.at_most = clamp_timeout(timeout);
  wait.done = std::move(promise);
  system_.wait_until_joined(std::move(wait));
  auto out = future.get();
  if (out)
    return out;
  const bool has_gone = out.error().code == errc::unknown_node;
  const auto cause = has_gone ? exit_reporter_->wait_for_exit_error()
                              : exit_reporter_->exit_error();
  return cause.code == errc::none ? out : cause;
}

result<void> node::state::stop(std::optional<std::chrono::milliseconds> job_timeout) {
  if (auto may = api::check_may_block(); !may)
    return may;
  const auto actor = actor_handle();
  if (!actor)
    return api::node_stopped_error();
  exit_reporter_->expect_exit();
  // Hand off the shards before stopping the node, because the hand-off needs a leader, which may be
  // this node.
  const auto handed_off = sharding_host_->shut_down(job_timeout.value_or(options_.deadline));
  sharding_host_->refuse_new_work();
  network_settings_->shard_call_network->disconnect_callers();
  api::reply_promise<void> promise;
  auto future = promise.future();
  // If the node has exited, dropping the message fails the promise.
  actors::anon_send(actor, actors::stop_node{std::exchange(promise, {})});
  const bool in_time = future.wait_for(options_.handover_timeout + options_.deadline)
                       == std::future_status::ready;
  if (!in_time)
    system_.kill_node(actor);
  system_.close_clients();
  const std::lock_guard guard{mutex_};
  node_ = nullptr;
  if (!in_time)
    return make_error(errc::deadline_exceeded,
                      "The node was killed: its graceful shutdown timed out.");
  // An incomplete hand-over is reported first, because it endangers the data.
  auto stopped = future.get();
  return stopped ? handed_off : stopped;
}

client_side::caller_options node::state::client_options() const {
  auto options = api::caller_options(options_);
  options.nodes = api::seeds_of(options_);
  options.nodes.insert(options.nodes.begin(), address_);
  return options;
}

std::shared_ptr<api::client_handle> node::state::open_client() {
  return system_.open_client(client_options(), next_seed());
}

std::uint64_t node::state::next_seed() {
  const std::lock_guard guard{mutex_};
  return rng_.next();
}

caf::actor node::state::actor_handle() {
  const std::lock_guard guard{mutex_};
  return node_;
}

} // namespace quorate
