// Starts all actors of one process, and ends them in order.
#pragma once

#include "quorate/events.hpp"
#include "quorate/leader_task.hpp"
#include "actors/framework/scheduling.hpp"
#include "actors/join_wait_actor.hpp"
#include "actors/node_actor.hpp"
#include "actors/process.hpp"
#include "actors/process_exit.hpp"
#include "actors/subscription_signals.hpp"
#include "actors/ticker_actor.hpp"
#include "api/callbacks/call_queue.hpp"
#include "api/client_handle.hpp"
#include "api/common_deadline.hpp"
#include "api/sharding/calls/in_process_calls.hpp"
#include "api/sharding/work_host.hpp"
#include "network/network_settings.hpp"
#include "platform/task_thread.hpp"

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
  std::size_t worker_threads = 0; ///< 0: two.
  actors::ticker_options ticker;
  /// Threads for stores that wait for a disk; none with `by_hand`. 0: the stores don't wait.
  std::size_t storage_threads = 0;
  /// For connections to other processes, with `threads` only. Null: there are none.
  std::shared_ptr<const network::network_settings> network;
};

/// Checks that the process may have the threads and files that such a system needs. `host`: as for
/// `system`. Errors: `overloaded`.
result<void> can_start(const system_options& options, const caf::actor_system* host = nullptr);

/// Owns an actor system, or uses a host's beside the host's own actors. Order of construction:
/// configuration, actor system, common actors (storage, hub, ticker, subscription, clients), then
/// nodes and clients as they come. Order of the end: the clients' handles are closed, which answers
/// their calls; all actors are told to end, and waited for; then the actor system ends, if it is
/// owned. CAF would wait for them, too, but for ever if actors hold each other's handles.
///
/// Nothing here waits for an actor, except the destructor and `find_peer`. If the process exits
/// before the destructor is called, everything ends then.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
class system {
public:
  /// `host`: null for an actor system of its own. A host outlives this object, `can_host` accepts
  /// it, and its own scheduling counts.
  explicit system(const system_options& options, caf::actor_system* host = nullptr);
  ~system();

  system(const system&) = delete;
  system& operator=(const system&) = delete;

  caf::actor start_node(actors::node_setup setup);

  /// Accepts connections to that node on this socket, which listens already and is taken over.
  void listen(int socket, const caf::actor& node);

  /// The actor that takes a `node_call` for that address. Blocks for a moment.
  caf::actor find_peer(const std::string& address);

  /// Ends the node as if its process had died. The next node on its disk waits until then.
  void kill(const caf::actor& node);

  std::shared_ptr<client_handle> open_client(client_side::caller_options options,
                                             std::uint64_t seed);

  /// Applies to the calls of all clients, and to requests to one node.
  common_deadline& deadline() noexcept {
    return *deadline_;
  }

  /// Answers the pending calls of all clients, and refuses later ones: `shutting_down`. Idempotent.
  void close_clients();

  /// Calls `on_transition` on a thread of the actor system. Not for callbacks of users.
  void watch(std::function<void(const transition&)> on_transition);

  // Users are called in order, on a thread where they may take their time.
  void subscribe(std::function<void(const transition&)> on_transition);
  void subscribe_refusals(std::function<void(const refusal_record&, std::uint64_t)> on_refusal);
  std::shared_ptr<refusal_subscription::state> watch_refusals(
    std::function<void(const refusal_record&, std::uint64_t)> on_refusal);
  /// A queue for other callbacks of the user's.
  std::shared_ptr<callback_queue> make_callback_queue();

  /// Calls the user with events, as fast as the user takes them.
  std::shared_ptr<membership_subscription::state> subscribe(
    std::function<void(const membership_event&)> on_event, subscription_options options);

  /// Starts a leader task. It works for the nodes that are started with it, or get its
  /// `attach_task`.
  std::pair<caf::actor, std::shared_ptr<leader_task::state>> start_task(leader_callbacks user);

  /// For the clients of one process that shares work with others.
  std::shared_ptr<sharding_host> make_sharding_host(const sharding_host::settings& options,
                                                    client_side::caller_options client,
                                                    std::uint64_t seed);

  void wait_until_joined(actors::join_wait request);

  /// Tells all actors to end. Idempotent. (By hand: then run the scheduler until nothing is left to
  /// do.)
  void stop();

  caf::actor_system& caf() noexcept {
    return system_;
  }

private:
  /// Returns whether it is to be called again.
  using refusal_callback = std::function<bool(const refusal_record&, std::uint64_t)>;

  void add_refusal_callback(refusal_callback callback);
  void stop_at_process_exit();
  void stop_actors();
  std::vector<caf::actor> spawn_storages(std::size_t threads);
  caf::actor start_participant(const sharding_host::settings& options,
                               client_side::caller_options client, std::uint64_t seed,
                               std::function<void()> on_end);
  template <class Actor, class... Ts>
  caf::actor spawn_near_network(Ts&&... xs);

  struct owned_actor_system {
    explicit owned_actor_system(const system_options& options);

    caf::actor_system_config config;
    caf::actor_system system;
  };

  const std::unique_ptr<owned_actor_system> owned_system_; ///< Null: the actor system is a host's.
  caf::actor_system& system_;
  const std::shared_ptr<const network::network_settings> network_;
  const actors::live_actors alive_;  ///< All actors of this object, and those that they have
                                     ///< spawned.
  const actors::live_actors stores_; ///< The storage actors among them.
  const std::shared_ptr<user_threads> callback_threads_;
  const std::shared_ptr<common_deadline> deadline_ = std::make_shared<common_deadline>();
  const std::shared_ptr<in_process_callees> callees_ = std::make_shared<in_process_callees>();
  const std::shared_ptr<platform::task_thread>
    call_timer_ = std::make_shared<platform::task_thread>();
  actors::process process_;
  caf::actor acceptor_; ///< None: the process takes no connections.
  std::mutex mutex_;
  bool stopped_ = false;
  bool clients_closed_ = false;
  std::vector<caf::actor_addr> nodes_; ///< Some may have ended: they are removed together.
  std::vector<caf::actor_addr> tasks_; ///< Likewise.
  std::vector<std::shared_ptr<client_handle>> handles_;      ///< Likewise.
  std::vector<std::weak_ptr<sharding_host>> sharding_hosts_; ///< Likewise.
  std::vector<caf::actor> clients_;                          ///< New clients go to them in turn.
  std::vector<caf::actor> storages_; ///< New disks go to them in turn; there is at least one.
  std::uint64_t clients_opened_ = 0;
  std::optional<actors::process_exit> at_exit_; ///< Until all have ended.
};

} // namespace quorate::api
