// A process with one node, from its start to its end: the node, what operators see of it, and
// whatever else belongs beside it.
#pragma once

#include "service/node_service.hpp"
#include "service/process_end.hpp"

#include <quorate/node.hpp>
#include <quorate/result.hpp>

#include <functional>
#include <memory>
#include <string>

namespace quorate::service {

struct node_process {
  node_options node;
  process_options process;
  std::string version; ///< Of the program, for the log.

  /// Starts what else runs beside the node, as etcd's protocol does. It ends with the last who has
  /// it, before the node. Called again each second while its address isn't this machine's yet.
  std::function<result<std::shared_ptr<void>>(quorate::node& self, node_service& services)>
    start_extra_server;
  /// What the process is there for. Empty: it waits until it is to end.
  std::function<result<void>(quorate::node& self, node_service& services)> main_function;
  /// For a process that ends while its main thread waits for a name server.
  std::function<int(errc cause)> exit_code;
};

/// How it has come to its end.
struct node_process_outcome {
  enum class kind : std::uint8_t {
    done,         ///< In order.
    start_failed, ///< Nothing has run.
    halted,       ///< The node has.
    main_failed,
    stop_failed, ///< The node didn't end in order.
  };
  kind status = kind::done;
  error failure;
};

/// Starts the node, waits for its address or certificate if they come later, and returns when all
/// has ended in order. The process gets as many open files as it may.
node_process_outcome run(const node_process& config, shutdown_request& shutdown);

} // namespace quorate::service
