// Starts, drains and stops a node with its monitoring and its servers. `quorate serve`,
// `run_application` and `durable_service` all use this object.
#pragma once

#include "platform/mutex.hpp"
#include "service/json_api/json_port.hpp"

#include <quorate/node.hpp>
#include <quorate/result.hpp>
#include <quorate/service/node_service.hpp>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>
#include <vector>

namespace quorate::service {

struct lifecycle_settings {
  node_options node;
  process_options process;
  /// False for an embedded service, which must neither exit nor reconfigure its process.
  bool owns_process = true;
  log_callback on_log{};
  caf::actor_system* actor_system = nullptr; ///< Null: the node has its own actor system.
  /// The ports that open after the node has joined. `start` fails if one is taken or insecure.
  std::vector<port_settings> later_ports{};
};

struct stop_reason {
  std::string name; ///< `SIGTERM`, `SIGINT`, `drain`, `halted` or `done`.
  errc halt_error_code = errc::none;
};

/// Thread safety: one thread at a time, the *owner*, calls `start`, `add_server` and `stop`. The
/// node and the services exist between `start` and `stop`. Any thread may call the other methods.
class lifecycle {
public:
  using clock = std::chrono::steady_clock;
  /// Stops a server before the node stops. The captures are destroyed after the node has stopped.
  using server_stopper = std::function<void()>;

  explicit lifecycle(lifecycle_settings settings);
  lifecycle(const lifecycle&) = delete;
  lifecycle& operator=(const lifecycle&) = delete;
  ~lifecycle();

  /// Starts the node, its monitoring and the queues' port. The process isn't ready yet. If this
  /// object owns the process, raises the limit on open files, and waits until the listen addresses
  /// and the certificate are usable. Returns false if a stop is requested before the node runs.
  result<bool> start();
  /// Calls `start_once`, and repeats that like `start` while no interface has the address. Succeeds
  /// without the server if a stop is requested. `name` is for the log.
  result<void> add_server(const char* name, const std::string& address,
                          const std::function<result<server_stopper>()>& start_once);
  /// Returns false if a stop is requested before the node has joined.
  bool wait_until_joined();
  /// Lets a drain's delay pass, stops the servers in reverse order, and then the node. Errors: the
  /// cause of a halt, or those of `node::stop`.
  result<void> stop();

  const lifecycle_settings& settings() const noexcept {
    return settings_;
  }
  quorate::node& node() noexcept {
    return *node_;
  }
  node_service& services() noexcept {
    return *services_;
  }
  /// Calls `use(node_service&)` if the services exist, and delays `stop` meanwhile.
  template <class Use>
  void with_services(const Use& use) {
    if (is_retiring_) // Otherwise overlapping probes could starve the exclusive lock.
      return;
    const std::shared_lock guard{parts_mutex_};
    if (!is_retiring_ && services_)
      use(*services_);
  }

  /// Makes the process unready permanently. Returns the end of the shutdown delay, at which the
  /// caller should request the stop. Idempotent.
  clock::time_point drain(const std::string& reason);
  bool is_draining() const;
  /// Wakes the owner. Only the first reason counts.
  void request_stop(stop_reason reason);
  stop_reason wait_for_stop_request();
  /// Returns whether a stop is requested within the timeout.
  bool wait_for_stop_request(std::chrono::milliseconds timeout);
  /// Calls `notify` once a stop is requested. It must neither block nor use this object. An empty
  /// function removes the previous one.
  void on_stop_request(std::function<void()> notify);

  /// Records that the service reacts to a stop request, however long that takes.
  void expect_reaction();
  /// Follows `request_stop`. If no thread reacts in time, for example because the owner waits for
  /// DNS, stops the node, and exits the process.
  void exit_without_reaction(std::chrono::milliseconds timeout, int (*exit_code_of)(errc));

private:
  std::optional<result<quorate::node>> start_node();
  result<void> start_services();
  result<void> start_queue_server();
  /// Waits for the calls of `with_services`, and admits no more.
  void retire();
  void destroy_parts();

  const lifecycle_settings settings_;

  std::shared_mutex parts_mutex_; ///< The owner holds it exclusively to add the node or services.
  std::atomic<bool> is_retiring_{false};
  std::optional<quorate::node> node_;
  std::optional<node_service> services_;
  std::vector<server_stopper> servers_;

  mutable platform::mutex mutex_;
  std::condition_variable changed_;
  std::optional<clock::time_point> drained_at_ QUORATE_GUARDED_BY(mutex_);
  std::optional<stop_reason> stop_reason_ QUORATE_GUARDED_BY(mutex_);
  std::function<void()> on_stop_request_ QUORATE_GUARDED_BY(mutex_);
  bool has_reaction_ QUORATE_GUARDED_BY(mutex_) = false;
};

} // namespace quorate::service
