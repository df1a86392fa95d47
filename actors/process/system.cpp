#include "actors/process/system.hpp"

#include "actors/client/clients_actor.hpp"
#include "actors/framework/foreign_actors.hpp"
#include "actors/framework/in_loop.hpp"
#include "actors/framework/mail.hpp"
#include "actors/network/acceptor_actor.hpp"
#include "actors/network/calls/call_network.hpp"
#include "actors/network/hub_actor.hpp"
#include "actors/network/loop_ticker_actor.hpp"
#include "actors/network/resolver.hpp"
#include "actors/node/leader_task.hpp"
#include "actors/node/membership_subscription.hpp"
#include "actors/node/refusal_subscription.hpp"
#include "actors/node/storage_actor.hpp"
#include "actors/node/subscription_actor.hpp"
#include "actors/process/facade.hpp"
#include "actors/process/resources.hpp"
#include "actors/process/simulation_hooks.hpp"
#include "actors/sharding/calls/call_host.hpp"
#include "actors/sharding/participant_actor.hpp"
#include "platform/signal_blocker.hpp"

#include <caf/all.hpp>
#include <caf/io/middleman.hpp>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>

namespace quorate::api {

namespace {

QUORATE_REGISTER_MESSAGES(messages)
QUORATE_REGISTER_MESSAGES(signals)
QUORATE_REGISTER_MESSAGES(subscription_signals)
QUORATE_REGISTER_MESSAGES(lease_signals)
QUORATE_REGISTER_MESSAGES(resolver)
QUORATE_REGISTER_MESSAGES(worker_environment)

/// Returns the number of scheduler threads. The default is two: one for the membership controller,
/// whose planning may be slow, and one for all other actors. That is enough because a networked
/// process handles requests on its network thread (docs/internals/adr/0018).
std::size_t worker_thread_count(const system_options& options) {
  constexpr std::size_t default_count = 2;
  return options.worker_threads != 0 ? options.worker_threads : default_count;
}

/// Returns how many instances of `clients_actor` to start. A single instance suffices on a few CPUs
/// (docs/internals/adr/0009), but becomes the bottleneck on many. A networked process starts only
/// one, because all instances would share the network thread.
std::size_t clients_actor_count(caf::actor_system& in, bool has_network) {
  constexpr std::size_t threads_per_actor = 4;
  if (has_network)
    return 1;
  return std::max<std::size_t>(1, actors::worker_count(in) / threads_per_actor);
}

/// Configures CAF explicitly, without a configuration file or command-line arguments.
caf::actor_system_config& configure_actor_system(caf::actor_system_config& config,
                                                 const system_options& options) {
  // Mark CAF's threads, so that user code can be kept from blocking them.
  actors::set_scheduler(config, options.scheduling, worker_thread_count(options),
                        mark_actor_thread);
  if (options.network != nullptr)
    config.load<caf::io::middleman>();
  return config;
}

/// Appends `item`. Removes dead entries first if the vector would otherwise reallocate.
template <class T, class Gone>
void append_and_prune(std::vector<T>& all, T item, Gone is_dead) {
  if (all.size() == all.capacity())
    all.erase(std::remove_if(all.begin(), all.end(), is_dead), all.end());
  all.push_back(std::move(item));
}

bool has_terminated(const caf::actor_addr& x) {
  return !caf::actor_cast<caf::actor>(x);
}

/// Waits for a full event-loop iteration, at the end of which the multiplexer closes sockets. The
/// nested `post` runs at the start of the next iteration. Only needed for a host's actor system: an
/// owned one closes its sockets when it is destroyed.
void await_closed_sockets(caf::io::network::multiplexer& loop) {
  auto closed = std::make_shared<std::promise<void>>();
  auto future = closed->get_future();
  loop.post([&loop, closed] { loop.post([closed] { closed->set_value(); }); });
  future.wait();
}

/// Number of threads that CAF starts besides its workers: clock, sockets and internal helpers.
constexpr std::size_t caf_thread_count = 5;
/// Number of background threads that the storage engine starts.
constexpr std::size_t storage_engine_thread_count = 2;
/// File descriptors for CAF's multiplexer, its timer, and a few connections.
constexpr std::size_t base_descriptor_count = 16;
/// File descriptors that a newly opened storage engine needs.
constexpr std::size_t storage_descriptor_count = 16;

} // namespace

result<void> check_startup_resources(const system_options& options, const caf::actor_system* host) {
  if (options.scheduling == actors::scheduling::manual)
    return {};
  auto threads = host == nullptr ? worker_thread_count(options) + caf_thread_count : 0;
  auto files = base_descriptor_count;
  if (options.storage_threads != 0) {
    threads += options.storage_threads + storage_engine_thread_count;
    files += storage_descriptor_count;
  }
  return actors::check_resources(threads, files);
}

system::owned_actor_system::owned_actor_system(const system_options& options)
  : system(configure_actor_system(config, options)) {
  // nop
}

template <class Actor, caf::spawn_options Options, class... Ts>
caf::actor system::spawn(Ts&&... xs) {
  const actors::logger_reference_guard scope;
  return system_.spawn<Actor, Options>(std::forward<Ts>(xs)...);
}

/// Spawns the actor on the network thread if there is one, and on the scheduler otherwise.
template <class Actor, class... Ts>
caf::actor system::spawn_on_network_thread(Ts&&... xs) {
  if (network_settings_ == nullptr)
    return spawn<Actor>(std::forward<Ts>(xs)...);
  const actors::logger_reference_guard scope;
  return actors::spawn_in_loop<actors::in_loop<Actor>>(system_, std::forward<Ts>(xs)...);
}

std::vector<caf::actor> system::spawn_storage_actors(std::size_t threads) {
  if (threads == 0)
    return {spawn<actors::storage_actor>()};
  const platform::signal_blocker held;
  std::vector<caf::actor> out;
  out.reserve(threads);
  for (std::size_t i = 0; i < threads; ++i)
    out.push_back(spawn<actors::storage_actor, caf::detached>());
  return out;
}

system::system(const system_options& options, caf::actor_system* host)
  : owned_system_([&] {
      const platform::signal_blocker held;
      const actors::logger_reference_guard scope;
      return host == nullptr ? std::make_unique<owned_actor_system>(options) : nullptr;
    }()),
    system_(host == nullptr ? owned_system_->system : *host),
    network_settings_(options.network),
    callback_threads_(
      std::make_shared<user_threads>(options.scheduling == actors::scheduling::manual)) {
  process_.start = system_.clock().now();
  process_.alive = live_actors_;
  if (network_settings_ != nullptr)
    process_.witness = std::make_shared<actors::witness_slot>();
  storage_actors_ = spawn_storage_actors(options.storage_threads);
  process_.ticker = network_settings_ == nullptr
                      ? spawn<actors::ticker_actor>(options.ticker, process_.start)
                      : spawn_on_network_thread<network::loop_ticker_actor>(options.ticker,
                                                                            process_.start);
  // Spawn the hub after the ticker, because the hub passes the ticker to its connections.
  process_.hub = spawn<network::hub_actor>(network_settings_, process_);
  process_.subscription = spawn<actors::subscription_actor>(process_.start);
  for (std::size_t i = 0; i < clients_actor_count(system_, network_settings_ != nullptr); ++i)
    clients_actors_.push_back(spawn_on_network_thread<actors::clients_actor>(process_));
  for (const auto& each : {process_.hub, process_.ticker, process_.subscription})
    live_actors_.add(each);
  for (const auto& each : clients_actors_)
    live_actors_.add(each);
  for (const auto& each : storage_actors_) {
    live_actors_.add(each);
    live_storage_actors_.add(each);
  }
  if (options.scheduling == actors::scheduling::manual)
    return;
  exit_handler_.emplace([this] { stop_at_process_exit(); });
  actors::process_exit::register_atexit_for_type(typeid(system));
}

system::~system() {
  stop();
  shard_call_timer_->stop();
  live_actors_.wait();
  callback_threads_->shut_down();
  exit_handler_.reset();
  if (owned_system_ != nullptr)
    system_.await_all_actors_done();
  else if (network_settings_ != nullptr)
    await_closed_sockets(system_.middleman().backend());
}

/// Shuts down at process exit, with timeouts in case a disk or a user callback is stuck. If a
/// callback called `exit`, waits only for storage, because that callback never returns.
void system::stop_at_process_exit() {
  stop();
  live_storage_actors_.wait_for(actors::process_exit::shutdown_timeout);
  if (within_callback())
    return;
  live_actors_.wait_for(actors::process_exit::shutdown_timeout);
  callback_threads_->wait_until_idle(actors::process_exit::shutdown_timeout);
}

caf::actor system::start_node(actors::node_setup setup) {
  const std::lock_guard guard{mutex_};
  if (stopped_)
    return {};
  auto shared = process_;
  shared.storage = storage_actors_[setup.storage_lane % storage_actors_.size()];
  auto node = spawn_on_network_thread<actors::node_actor>(std::move(shared), std::move(setup));
  live_actors_.add(node);
  append_and_prune(nodes_, caf::actor_cast<caf::actor_addr>(node), has_terminated);
  return node;
}

void system::listen(int socket, const caf::actor& node) {
  const std::lock_guard guard{mutex_};
  if (stopped_ || !node) {
    ::close(socket);
    return;
  }
  if (active_simulation != nullptr)
    active_simulation->on_listen(socket);
  const actors::logger_reference_guard scope;
  acceptor_ = actors::spawn_in_loop<network::acceptor_actor>(system_, process_, network_settings_,
                                                             node, socket);
  live_actors_.add(acceptor_);
}

caf::actor system::find_peer(const std::string& address) {
  caf::actor hub;
  {
    const std::lock_guard guard{mutex_};
    hub = process_.hub;
  }
  caf::actor found;
  if (!hub)
    return found;
  const actors::logger_reference_guard scope;
  caf::scoped_actor self{system_};
  actors::request(self, hub, caf::infinite, actors::find_peer{address})
    .receive([&](caf::actor& x) { found = std::move(x); }, [](const caf::error&) {});
  return found;
}

void system::kill_node(const caf::actor& node) {
  caf::anon_send_exit(node, caf::exit_reason::kill);
}

std::shared_ptr<client_handle> system::open_client(client_side::caller_options options,
                                                   std::uint64_t seed) {
  const std::lock_guard guard{mutex_};
  if (clients_closed_)
    return std::make_shared<client_handle>(caf::actor{}, actors::client_id{}, callback_threads_,
                                           deadline_);
  const actors::client_id id{++opened_client_count_};
  const auto& clients = clients_actors_[id.value % clients_actors_.size()];
  actors::anon_send(clients, actors::open_client{id, std::move(options), seed});
  auto opened = std::make_shared<client_handle>(clients, id, callback_threads_, deadline_);
  append_and_prune(client_handles_, opened,
                   [](const std::shared_ptr<client_handle>& x) { return x->closed(); });
  return opened;
}

void system::close_clients() {
  const std::lock_guard guard{mutex_};
  clients_closed_ = true;
  for (const auto& opened : std::exchange(client_handles_, {}))
    opened->close();
}

std::shared_ptr<callback_queue> system::make_callback_queue(work_kind kind) {
  return std::make_shared<callback_queue>(callback_threads_, kind);
}

void system::subscribe_on_actor_thread(std::function<void(const transition&)> on_transition) {
  const std::lock_guard guard{mutex_};
  if (!stopped_)
    actors::anon_send(process_.subscription,
                      actors::subscribe_transitions{std::move(on_transition)});
}

void system::subscribe(std::function<void(const transition&)> on_transition) {
  subscribe_on_actor_thread(
    [calls = make_callback_queue(),
     user = std::make_shared<std::function<void(const transition&)>>(std::move(on_transition))](
      const transition& x) { calls->add_callback([user, x] { (*user)(x); }); });
}

std::shared_ptr<membership_subscription::state> system::subscribe(
  std::function<void(const membership_event&)> on_event, subscription_options options) {
  auto user = std::make_shared<membership_subscription::state>(std::move(on_event),
                                                               make_callback_queue());
  const std::lock_guard guard{mutex_};
  if (stopped_)
    return user;
  auto listener = spawn<listener_actor>(process_.subscription, options, user);
  live_actors_.add(listener);
  user->attach_listener(std::move(listener));
  return user;
}

std::pair<caf::actor, std::shared_ptr<leader_task::state>> system::start_leader_task(
  leader_callbacks user) {
  auto state = std::make_shared<leader_task::state>(std::move(user), make_callback_queue());
  const std::lock_guard guard{mutex_};
  if (stopped_)
    return {caf::actor{}, std::move(state)};
  auto task = spawn<leader_task_actor>(state);
  live_actors_.add(task);
  state->attach_actor(task);
  append_and_prune(task_actors_, caf::actor_cast<caf::actor_addr>(task), has_terminated);
  return {std::move(task), std::move(state)};
}

std::shared_ptr<sharding_host> system::make_sharding_host(const sharding_host::settings& options,
                                                          client_side::caller_options client,
                                                          std::uint64_t seed) {
  const auto weak_host = std::make_shared<std::weak_ptr<sharding_host>>();
  std::shared_ptr<network::call_transport> transport = network_settings_ != nullptr
                                                         ? network_settings_->shard_call_network
                                                         : nullptr;
  if (transport == nullptr)
    transport = std::make_shared<in_process_transport>(options.name, callee_registry_);
  std::shared_ptr<call_permits> permits;
  if (network_settings_ != nullptr && !options.address.empty())
    permits = std::make_shared<call_permits>(
      quorate::client{std::make_shared<quorate::client::state>(open_client(client, seed), nullptr)},
      call_permits::on_interruption::keep);
  auto calls = std::make_shared<call_host>(call_host::settings{
    options.name, options.address, std::move(transport), shard_call_timer_, std::move(permits),
    network_settings_ != nullptr && network_settings_->tls != nullptr});
  if (network_settings_ != nullptr && network_settings_->shard_call_network != nullptr)
    network_settings_->shard_call_network->set_listener(calls);
  else
    callee_registry_->add(options.name, calls, make_callback_queue(work_kind::engine));
  auto out = std::make_shared<sharding_host>(
    options, std::move(calls), [this, weak_host, options, client = std::move(client), seed] {
      return start_participant(options, client, seed, [weak_host] {
        if (const auto host = weak_host->lock())
          host->close();
      });
    });
  *weak_host = out;
  const std::lock_guard guard{mutex_};
  append_and_prune(sharding_hosts_, std::weak_ptr{out},
                   [](const std::weak_ptr<sharding_host>& x) { return x.expired(); });
  return out;
}

caf::actor system::start_participant(const sharding_host::settings& options,
                                     client_side::caller_options client, std::uint64_t seed,
                                     std::function<void()> on_end) {
  auto handle = open_client(std::move(client), seed);
  const std::lock_guard guard{mutex_};
  if (stopped_)
    return {};
  sharding::process_entry_options entry;
  entry.name = options.name;
  entry.ttl_ms = static_cast<std::uint64_t>(options.lease_ttl.count());
  auto out = spawn<participant_actor>(std::move(entry), seed, std::move(handle), std::move(on_end));
  live_actors_.add(out);
  append_and_prune(task_actors_, caf::actor_cast<caf::actor_addr>(out), has_terminated);
  return out;
}

void system::subscribe_refusals(
  std::function<void(const refusal_record&, std::uint64_t)> on_refusal) {
  auto user = std::make_shared<refusal_subscription::state>(std::move(on_refusal),
                                                            make_callback_queue());
  add_refusal_callback([user](const refusal_record& x, std::uint64_t skipped) {
    user->notify(x, skipped);
    return true;
  });
}

std::shared_ptr<refusal_subscription::state> system::watch_refusals(
  std::function<void(const refusal_record&, std::uint64_t)> on_refusal) {
  auto user = std::make_shared<refusal_subscription::state>(std::move(on_refusal),
                                                            make_callback_queue());
  add_refusal_callback(
    [weak = std::weak_ptr{user}](const refusal_record& x, std::uint64_t skipped) {
      const auto alive = weak.lock();
      if (alive != nullptr)
        alive->notify(x, skipped);
      return alive != nullptr;
    });
  return user;
}

void system::add_refusal_callback(refusal_callback callback) {
  const std::lock_guard guard{mutex_};
  if (!stopped_)
    actors::anon_send(process_.subscription, actors::subscribe_refusals{std::move(callback)});
}

void system::wait_until_joined(actors::join_wait request) {
  const std::lock_guard guard{mutex_};
  live_actors_.add(spawn<actors::join_wait_actor>(std::move(request)));
}

void system::stop() {
  close_clients();
  if (network_settings_ != nullptr && network_settings_->shard_call_network != nullptr)
    network_settings_->shard_call_network->stop();
  std::vector<std::weak_ptr<sharding_host>> hosts;
  {
    const std::lock_guard guard{mutex_};
    if (std::exchange(stopped_, true))
      return;
    stop_actors();
    hosts.swap(sharding_hosts_);
  }
  // Close the hosts without holding `mutex_`, because a host that is starting its actor needs it.
  for (const auto& each : hosts)
    if (const auto host = each.lock())
      host->close();
}

void system::stop_actors() {
  // Use an ordinary message, because CAF may handle an exit message before pending requests.
  for (const auto& clients : std::exchange(clients_actors_, {}))
    actors::anon_send(clients, actors::dismissed{});
  for (auto& weak : nodes_)
    if (auto node = caf::actor_cast<caf::actor>(weak))
      caf::anon_send_exit(node, caf::exit_reason::user_shutdown);
  for (const auto& weak : task_actors_)
    if (auto task = caf::actor_cast<caf::actor>(weak))
      actors::anon_send(task, actors::dismissed{});
  if (acceptor_)
    caf::anon_send_exit(std::exchange(acceptor_, nullptr), caf::exit_reason::kill);
  for (const auto& each : {process_.ticker, process_.subscription, process_.hub})
    caf::anon_send_exit(each, caf::exit_reason::user_shutdown);
  for (const auto& each : std::exchange(storage_actors_, {}))
    caf::anon_send_exit(each, caf::exit_reason::user_shutdown);
  process_ = actors::process{};
}

} // namespace quorate::api
