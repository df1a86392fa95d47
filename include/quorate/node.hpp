// One node in this process: what a service that runs on several hosts embeds.
#pragma once

#include <quorate/certificates.hpp>
#include <quorate/client.hpp>
#include <quorate/events.hpp>
#include <quorate/export.hpp>
#include <quorate/handler_problem.hpp>
#include <quorate/history.hpp>
#include <quorate/leader_task.hpp>
#include <quorate/membership_client.hpp>
#include <quorate/node_diagnostics.hpp>
#include <quorate/node_options.hpp>
#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace caf {
class actor_system;
} // namespace caf

namespace quorate {

/// By default, the first stored procedure or durable request installs handlers for six fatal
/// signals, so that a call which crashes its process isn't retried elsewhere. This function
/// prevents that for the whole process. Call it before the node starts if faults are normal, as in
/// a JVM.
QUORATE_EXPORT void disable_fatal_signal_handlers() noexcept;

/// A node of a cluster whose other nodes are in other processes, and everything it needs: storage,
/// threads, a port. Nodes with the same `initial_nodes` found their cluster together; any other
/// joins by itself, as soon as it reaches one by its `seeds`.
///
///   quorate::node_options options;
///   options.name = "n1";
///   options.initial_nodes = {"n1=10.0.0.1:7400", "n2=10.0.0.2:7400", "n3=10.0.0.3:7400"};
///   options.data_dir = "/var/lib/queue";
///   options.tls = {"ca.pem", "n1.pem", "n1.key"};
///   auto node = quorate::node::start(options);
///
/// Thread safety: all methods may be called from any thread, except the destructor and moves.
///
/// Destroying it ends the node as if its process had died; `stop` ends it in order. Clients made
/// from it then answer `shutting_down`. Both wait, so neither is for an actor; docs/embedding.md,
/// Callbacks, has what that means for functions that are handed over.
///
/// **The process stays the service's.** quorate handles no termination signal; for fatal signals,
/// see `disable_fatal_signal_handlers`. quorate's threads block signals; so do threads and
/// processes that a callback starts, except in a job's handler (docs/embedding.md). Relative paths
/// are those of the moment of `start`.
/// After the destructor, no thread and no open file is left.
/// `exit` ends a running node first. Don't make a `node` a static object: what it uses goes before
/// it does. Let `main` have it.
///
/// A child process that was forked while a node ran can't use it, nor have one of its own. It ends
/// by `exec`, `_exit` or `exit`, which runs only what the child itself has registered. Fork before
/// the parent starts its node, and the child may have one.
class QUORATE_EXPORT node {
public:
  /// Opens the storage and listens; returns before anybody was reached. Errors: `invalid_argument`
  /// and what `validate` says; `tls_unusable` with the file and what is wrong with it;
  /// `address_unusable`; `overloaded`, if the process can't have the threads and files. A node
  /// whose data is damaged, another node's or cluster's, or in use by another process, starts
  /// halted: `node_options::on_notice`, `status`, `provision` and `wait_until_joined` say why.
  static result<node> start(node_options options);
  /// In an actor system of the service's (quorate/caf.hpp), which outlives the node, and on its
  /// threads: `worker_threads` says nothing then. Errors: `invalid_argument` also if that system
  /// can't take nodes.
  static result<node> start(node_options options, caf::actor_system& host);

  /// Returns the errors that `start` would find in the options, the TLS files and the location of
  /// the data directory. Opens neither the storage nor a port, and changes nothing.
  static result<void> check(const node_options& options);

  node(node&&) noexcept;
  node& operator=(node&&) noexcept;
  ~node();

  /// Its name.
  const std::string& name() const noexcept;
  /// Where other nodes reach it: as advertised, with the real port.
  const std::string& address() const noexcept;
  /// Returns the numeric address to which `node_options::listen` resolved at the start.
  const std::string& listen_address() const noexcept;

  /// When others begin to refuse its certificate, in seconds since 1970, UTC; none: connections are
  /// plain.
  std::optional<std::int64_t> certificate_expires_s() const;
  /// Why renewed files aren't used, if they aren't: the ones before are.
  error certificate_failure() const;
  /// Returns a function that sets the certificates of another port of this process, which the
  /// node's status, metrics and health checks then include. Spaces in `port` become underscores.
  /// The function may be called from any thread, and after the node has stopped.
  std::function<void(std::vector<certificate_in_use>)> certificate_reporter(std::string port) const;

  /// Founds a cluster on this node. Idempotent. Errors: `peer_has_cluster` if a seed belongs to one
  /// already, or is founding one at this moment, and then the node joins that; what made it halt;
  /// the policy's own refusals.
  ///
  /// Seeds that say nothing for two election timeouts are taken for new, so this is for the first
  /// start of a cluster, when its nodes reach each other.
  ///
  /// A node with `node_options::initial_nodes` founds its cluster together with those, and with
  /// their policy. Until that is done, `initial_nodes_missing` names who hasn't answered, or
  /// `initial_nodes_differ` says on what they don't agree.
  result<membership_change> provision(const membership_policy& policy = {});

  /// With `force`: some of the initial nodes are gone for good, and held no data. Then this node
  /// founds the cluster with those that answer, if they are a majority and none has a log. Returns
  /// when it is founded.
  result<membership_change> provision(const membership_policy& policy, bool force);

  /// Stops the node gracefully. If another node is waiting to join, a member hands its vote over,
  /// within `node_options::handover_timeout`. Then a leader transfers its leadership, and pending
  /// writes become durable, within two election timeouts. Errors: `handover_incomplete`, and then
  /// the node's disk must be kept; `deadline_exceeded`, and then the node is killed;
  /// `shutting_down` if the node has stopped before.
  ///
  /// First the queue workers stop taking jobs, and the running jobs get `node_options::deadline` to
  /// finish. If a job is abandoned, and will run again, the result is `deadline_exceeded`.
  ///
  /// The process's shards are handed off next, which waits for their callbacks for up to
  /// `shards_options::patience`. If a callback or an exit handler fails, here or in an earlier
  /// `shards::drain` or destructor, the node still stops, and the result is `deadline_exceeded`. If
  /// other processes have been calling its shards, the node then tells them which calls to resend
  /// to the new owners, and waits about a second at most for that.
  result<void> stop();
  /// Likewise, but the running jobs get `job_timeout`.
  result<void> stop(std::chrono::milliseconds job_timeout);

  /// What the node says of itself; if it has ended without being asked to, that it halted, and why.
  /// Errors: `deadline_exceeded`, `shutting_down`.
  result<node_status> status();

  /// A function that says its `node_status::current_term` without asking it: on any thread, in
  /// callbacks too, and after the node has ended.
  std::function<term()> term_source() const;

  /// Returns what the node waits for, its slow requests and other problems. Errors: as `status`.
  result<node_diagnostics> diagnostics();

  /// What another node says of itself, asked at its address. Errors: `unreachable` with the reason,
  /// `deadline_exceeded`, `shutting_down`.
  result<node_status> status_of(const std::string& address, std::chrono::milliseconds timeout);

  /// From now on its status says that another protocol is served beside it, and where, so that
  /// others can tell (`served_at`). An empty place: no longer.
  void serves(const std::string& protocol, const std::string& where);

  /// Blocks until the node has joined: is registered, and knows so itself. Errors:
  /// `deadline_exceeded`, `shutting_down`; at once, what made it halt.
  result<void> wait_until_joined(std::chrono::milliseconds timeout);

  /// Clients of the whole cluster, wherever its leader is; calls go to this node first, and from
  /// there by its connections.
  quorate::client client();
  quorate::membership_client membership();

  /// Calls `on_event` for every committed transition that this node learns of, as
  /// `local_cluster::subscribe` does. It sees them as soon as they are applied here, if it is a
  /// member or learner.
  membership_subscription subscribe(std::function<void(const membership_event&)> on_event,
                                    subscription_options options = {});

  /// Calls `on_refusal` for what this node's controller refuses while it leads, as
  /// `local_cluster::subscribe_refusals` does.
  void subscribe_refusals(
    std::function<void(const refusal_record&, std::uint64_t left_out)> on_refusal);
  /// Likewise, until the result ends.
  refusal_subscription watch_refusals(
    std::function<void(const refusal_record&, std::uint64_t left_out)> on_refusal);

  /// Sends `log` the problems of this node's durable sets and queue workers that have no callback
  /// of their own: up to ten per second and set or queue, from any thread. Without `log`, one per
  /// second goes to standard error. `service::node_service` sets its own log. The lines of
  /// `durable_context::log` go the same way, without a rate limit.
  void set_problem_log(std::function<void(const handler_problem&)> log);

  /// @cond
  // Internal: sends `log` each change of the free disk space, from any thread. It must not block.
  void set_disk_space_log(std::function<void(disk_room)> log);
  /// @endcond

  /// Runs work here while this node leads.
  result<leader_task> run_on_leader(leader_callbacks callbacks);

private:
  class QUORATE_LOCAL state;
  explicit node(std::unique_ptr<state> from);
  static result<node> start_in(caf::actor_system* host, node_options options);

  std::unique_ptr<state> state_;
};

} // namespace quorate
