// Starts all actors of a process, and shuts them down gracefully.
#pragma once

#include "quorate/events.hpp"
#include "quorate/leader_task.hpp"
#include "actors/client/client_handle.hpp"
#include "actors/client/common_deadline.hpp"
#include "actors/framework/scheduling.hpp"
#include "actors/framework/ticker_actor.hpp"
#include "actors/network/network_settings.hpp"
#include "actors/node/join_wait_actor.hpp"
#include "actors/node/node_actor.hpp"
#include "actors/node/subscription_signals.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "actors/process/process.hpp"
#include "actors/process/process_exit.hpp"
#include "actors/sharding/calls/in_process_calls.hpp"
#include "actors/sharding/sharding_host.hpp"
#include "platform/task_pool.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>

#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::api {

struct system_options {
  actors::scheduling scheduling = actors::scheduling::threads;
  std::size_t worker_threads = 0; ///< 0 selects the default of two.
  actors::ticker_options ticker;
  /// Number of dedicated threads for blocking storage. Use 0 if storage never blocks or scheduling
  /// is `manual`.
  std::size_t storage_threads = 0;
  /// Settings for connections to other processes; null disables networking. Requires
  /// `scheduling::threads`.
  std::shared_ptr<const network::network_settings> network;
};

/// Returns `overloaded` unless the process's limits allow the threads and files that a `system`
/// with these arguments needs.
result<void> check_startup_resources(const system_options& options,
                                     const caf::actor_system* host = nullptr);

/// Owns an actor system, or shares the host application's. Startup order: configuration, actor
/// system, common actors (storage, hub, ticker, subscription, clients), then nodes and clients on
/// demand. Shutdown order: close the client handles, which completes their requests; stop all
/// actors and wait for them; destroy the actor system if it is owned. CAF's own wait would never
/// return if actors hold each other's handles.
///
/// Only the destructor and `find_peer` wait for actors. If the process exits before the destructor
/// runs, an exit handler performs the shutdown.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
class system {
public:
  /// Creates an actor system if `host` is null. Otherwise `host` must outlive this object and
  /// satisfy `can_host`, and its scheduler is used.
  explicit system(const system_options& options, caf::actor_system* host = nullptr);
  ~system();

  system(const system&) = delete;
  system& operator=(const system&) = delete;

  caf::actor start_node(actors::node_setup setup);

  /// Takes ownership of a listening socket, and accepts connections to `node` on it.
  void listen(int socket, const caf::actor& node);

  /// Returns the actor that handles a `node_call` for `address`. Blocks briefly.
  caf::actor find_peer(const std::string& address);

  /// Kills the node as if its process had crashed. A node that is started later on the same storage
  /// waits until the killed node has exited.
  void kill_node(const caf::actor& node);

  std::shared_ptr<client_handle> open_client(client_side::caller_options options,
                                             std::uint64_t seed);

  /// Returns the deadline shared by all client requests and direct requests to nodes.
  common_deadline& deadline() noexcept {
    return *deadline_;
  }

  /// Completes all clients' pending requests, and refuses later ones with `shutting_down`.
  /// Idempotent.
  void close_clients();

  /// Calls `on_transition` for each membership transition, on an actor-system thread. For internal
  /// callbacks only; user callbacks go through `subscribe`.
  void subscribe_on_actor_thread(std::function<void(const transition&)> on_transition);

  // These subscriptions run their callbacks in order, on a thread that may block.
  void subscribe(std::function<void(const transition&)> on_transition);
  void subscribe_refusals(std::function<void(const refusal_record&, std::uint64_t)> on_refusal);
  std::shared_ptr<refusal_subscription::state> watch_refusals(
    std::function<void(const refusal_record&, std::uint64_t)> on_refusal);
  /// Returns a new queue for user callbacks.
  std::shared_ptr<callback_queue> make_callback_queue(work_kind kind = work_kind::callback);

  /// Delivers membership events at the pace at which `on_event` consumes them.
  std::shared_ptr<membership_subscription::state> subscribe(
    std::function<void(const membership_event&)> on_event, subscription_options options);

  /// Starts a leader task. Attach it to a node when the node starts, or later with
  /// `attach_leader_task`.
  std::pair<caf::actor, std::shared_ptr<leader_task::state>> start_leader_task(
    leader_callbacks user);

  /// Creates the sharding host that the clients of one process share.
  std::shared_ptr<sharding_host> make_sharding_host(const sharding_host::settings& options,
                                                    client_side::caller_options client,
                                                    std::uint64_t seed);

  void wait_until_joined(actors::join_wait request);

  /// Tells all actors to stop. Idempotent. With manual scheduling, run the scheduler until it is
  /// idle afterwards.
  void stop();

  caf::actor_system& caf() noexcept {
    return system_;
  }

private:
  /// A callback for refusal records. The callback returns false to unsubscribe.
  using refusal_callback = std::function<bool(const refusal_record&, std::uint64_t)>;

  void add_refusal_callback(refusal_callback callback);
  void stop_at_process_exit();
  void stop_actors();
  /// Any thread may spawn, and another thread may then destroy this object.
  template <class Actor, caf::spawn_options Options = caf::no_spawn_options, class... Ts>
  caf::actor spawn(Ts&&... xs);
  std::vector<caf::actor> spawn_storage_actors(std::size_t threads);
  caf::actor start_participant(const sharding_host::settings& options,
                               client_side::caller_options client, std::uint64_t seed,
                               std::function<void()> on_end);
  template <class Actor, class... Ts>
  caf::actor spawn_on_network_thread(Ts&&... xs);

  struct owned_actor_system {
    explicit owned_actor_system(const system_options& options);

    caf::actor_system_config config;
    caf::actor_system system;
  };

  /// Null if the host's actor system is used.
  const std::unique_ptr<owned_actor_system> owned_system_;
  caf::actor_system& system_;
  const std::shared_ptr<const network::network_settings> network_settings_;
  const actors::live_actors live_actors_; ///< All actors of this system, including their children.
  /// The subset of `live_actors_` that are storage actors.
  const actors::live_actors live_storage_actors_;
  const std::shared_ptr<user_threads> callback_threads_;
  const std::shared_ptr<common_deadline> deadline_ = std::make_shared<common_deadline>();
  const std::shared_ptr<in_process_callee_registry>
    callee_registry_ = std::make_shared<in_process_callee_registry>();
  const std::shared_ptr<platform::task_pool>
    shard_call_timer_ = std::make_shared<platform::task_pool>("q.timer");
  actors::process process_;
  caf::actor acceptor_; ///< Null if the process doesn't listen.
  std::mutex mutex_;
  bool stopped_ = false;
  bool clients_closed_ = false;
  std::vector<caf::actor_addr> nodes_;       ///< Terminated nodes are pruned lazily.
  std::vector<caf::actor_addr> task_actors_; ///< Terminated actors are pruned lazily.
  /// Closed handles are pruned lazily.
  std::vector<std::shared_ptr<client_handle>> client_handles_;
  std::vector<std::weak_ptr<sharding_host>> sharding_hosts_; ///< May contain expired pointers.
  std::vector<caf::actor> clients_actors_; ///< Assigned to new clients round-robin.
  std::vector<caf::actor> storage_actors_; ///< Assigned to nodes round-robin. At least one.
  std::uint64_t opened_client_count_ = 0;
  /// The process exit handler. It stays registered until all actors have terminated.
  std::optional<actors::process_exit> exit_handler_;
};

} // namespace quorate::api
