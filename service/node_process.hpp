// The lifecycle of a process with one node: the node, its monitoring and log, and additional
// servers.
#pragma once

#include "service/shutdown_request.hpp"

#include <quorate/node.hpp>
#include <quorate/result.hpp>
#include <quorate/service/node_service.hpp>

#include <functional>
#include <memory>
#include <string>

namespace quorate::service {

struct node_process {
  node_options node;
  process_options process;
  std::string version; ///< The program's version, for the log.

  /// Starts an additional server, such as the etcd port. The returned pointer owns the server, and
  /// is released before the node stops. The call is retried every second until the listen address
  /// is assigned to a local interface.
  std::function<result<std::shared_ptr<void>>(quorate::node& self, node_service& services)>
    start_extra_server;
  /// The process's main function. If empty, the process waits for shutdown.
  std::function<result<void>(quorate::node& self, node_service& services)> main_function;
  /// Maps an error to the process's exit code. Used when a shutdown signal arrives while the main
  /// thread is blocked on DNS and can't return a code itself.
  std::function<int(errc cause)> exit_code_for_error;
  /// If true, the process stays unready until `main_function` calls `serving_state::set_ready`.
  bool main_reports_ready = false;
  log_callback on_log;
  caf::actor_system* actor_system = nullptr; ///< Null: the node has its own actor system.
};

/// The reason why `run` returned.
struct node_process_outcome {
  enum class kind : std::uint8_t {
    done,         ///< Shut down gracefully.
    start_failed, ///< Startup failed.
    halted,       ///< The node halted.
    main_failed,
    stop_failed, ///< The node's graceful shutdown failed.
  };
  kind status = kind::done;
  error failure;
};

/// Runs the node until it has shut down. If `shutdown` owns the process, first raises the limit on
/// open files, and waits if the listen address or the certificate isn't usable yet.
node_process_outcome run(const node_process& config, shutdown_request& shutdown);

} // namespace quorate::service
