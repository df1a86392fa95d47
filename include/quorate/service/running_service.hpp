// A durable service inside a program that keeps its own `main`, signals and logger:
//
//   auto service = quorate::service::durable_service{}.host(orders, behavior).start(options);
//   auto placed = service->request(orders["17"], place{}, {"request-4"});
//   service->begin_drain();
//   auto stopped = service->stop(std::chrono::seconds{25});
//
// examples/grpc is a complete program.
#pragma once

#include <quorate/node.hpp>
#include <quorate/node_options.hpp>
#include <quorate/result.hpp>
#include <quorate/service/log.hpp>
#include <quorate/service/service_client.hpp>

#include <chrono>
#include <memory>
#include <string>

namespace quorate::service {

/// Options of `durable_service::start`. By default, only the node's port is open.
struct start_options {
  node_options node{};
  /// The dashboard with probes and metrics (`http`), the queues' API, and the log's format and
  /// level. `etcd` and `exit_on_halt` aren't supported.
  process_options process{"off"};
  std::string api = "off"; ///< The address of the entities' HTTP API.
  tls_options api_tls{};   ///< That port's own certificate, from any CA, instead of the node's.
  log_callback on_log{};   ///< Without it, the log goes to standard error.
  /// Runs the node in the service's own actor system (quorate/caf.hpp), which must outlive it.
  caf::actor_system* actor_system = nullptr;
};

/// Handles no termination signal, and never exits the process.
///
/// Thread safety: all methods may be called from any thread, except the destructor and moves. Don't
/// stop or destroy the service from its own handlers or callbacks.
class running_service : public service_client {
public:
  /// Fits into the default grace period of Kubernetes.
  static constexpr std::chrono::seconds default_stop_timeout{25};

  class runner;
  explicit running_service(std::shared_ptr<runner> implementation);
  running_service(running_service&&) noexcept;
  running_service& operator=(running_service&&) noexcept;
  /// Calls `stop`, unless that has been done, and waits for a running log callback.
  ~running_service();

  /// Returns the result of `/readyz`: whether the node is healthy, the sets are joined, the workers
  /// and ports have started, and the service isn't draining. May block for two seconds.
  bool is_ready() const;
  /// Errors: `deadline_exceeded`, while the service keeps trying. Any other error is permanent:
  /// that of a halted node, a set, a worker or the API's port; or `shutting_down`.
  /// With a timeout of zero, this is a probe like `is_ready`, after which `stop` has its delay.
  result<void> wait_until_ready(std::chrono::milliseconds timeout) const;

  /// Returns the node, which exists until `stop` is called.
  quorate::node& node() const noexcept;
  /// Returns the text of `/metrics`, also without that port; empty after the stop.
  std::string metrics() const;

  /// Makes the service unready permanently, and fails the streams of `follow`, so that their
  /// clients resume elsewhere. Requests and jobs continue. Idempotent; doesn't block.
  void begin_drain();

  /// Drains, completes the HTTP requests and the running jobs, hands off the shards, and stops the
  /// node. Unfinished work is abandoned early enough to stop the node within `timeout`.
  ///
  /// Errors: the permanent error of `wait_until_ready`; those of `node::stop`; `deadline_exceeded`.
  /// After that error **a handler may still be running**, so keep the objects that handlers use, or
  /// leave the process with `_Exit`. Another call waits for such a handler again; see
  /// `has_stopped`.
  result<void> stop(std::chrono::milliseconds timeout = default_stop_timeout);
  /// Returns whether all handlers have returned, and the ports and the data directory are free.
  bool has_stopped() const;

private:
  std::shared_ptr<runner> runner_;
};

} // namespace quorate::service
