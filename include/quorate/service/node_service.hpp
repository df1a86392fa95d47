// Everything that runs beside a node for those who operate it: HTTP and the log, as one object.
//
//   auto node = quorate::node::start(options);
//   auto beside = quorate::service::node_service::start(*node, {});
//   … until it is to end:
//   beside->log().stopping("SIGTERM");
//   beside->log().stopped(node->stop());
#pragma once

#include <quorate/node.hpp>
#include <quorate/result.hpp>
#include <quorate/service/log.hpp>
#include <quorate/service/monitor.hpp>

#include <memory>
#include <string>

namespace quorate::service {

struct service_options {
  monitor_options monitor; ///< Without HTTP, too, it sees what the log has to say.
  log_options log;
  /// For the line that says what has started; the rest of it the node knows.
  start_facts facts;
  /// As in `node_options`: a node that was started as a spare is ready while it is parked.
  bool parked = false;
  bool is_worker = false; ///< See `service_sources::is_worker`.
  /// If true, `/readyz` fails until the service calls `node_service::set_ready(true)`.
  bool reports_ready = false;
};

/// What the service asks a node that is alone in its process. The node has to outlive it, and to
/// stay where it is.
service_sources sources_of(node& x);

/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class node_service {
public:
  /// Writes that the node has started, answers HTTP, and writes what happens from now on. The node
  /// has to outlive it, and to stay where it is. Errors: `invalid_argument`; `address_unusable`.
  static result<node_service> start(node& of, service_options options);

  node_service(node_service&&) noexcept;
  node_service& operator=(node_service&&) noexcept;
  /// Ends HTTP, and returns when what was logged is written. Waits for the node if it is being
  /// asked, so at most for the node's deadline.
  ~node_service();

  service_log& log() noexcept;
  /// `host:port` that HTTP is spoken on; empty: none, or not yet.
  const std::string& http_address() const noexcept;
  /// What `/metrics` shows, also if HTTP isn't spoken.
  std::string metrics() const;
  /// Returns the result of `/readyz`, for a probe on another port. May block for two seconds.
  bool is_ready() const;
  /// Like `is_ready`, but isn't a probe, so it causes no shutdown delay.
  bool peek_ready() const;
  /// Sets whether the service's own parts can take requests, which is one check of `/readyz`.
  void set_ready(bool is_ready) noexcept;
  /// Logs recent events, such as audit records, without waiting for the next periodic sample. Call
  /// it before stopping the node. Blocks for up to `monitor_options::patience`.
  void sample_now();
  /// Reports why another port of the process, such as the etcd port, can't use its renewed
  /// certificate files, for the log and the metrics. Pass `errc::none` when the files are usable.
  void set_port_certificate_failure(error failure);
  /// The same for one of several such ports.
  void set_port_certificate_failure(const std::string& port, error failure);

  /// @cond
  serving_state& serving() noexcept; // Internal.
  /// @endcond

private:
  class state;
  explicit node_service(std::unique_ptr<state> from);

  std::unique_ptr<state> state_;
};

} // namespace quorate::service
