// How the verbs reach a cluster: one in other processes, or in the tests one in this process.
#pragma once

#include "quorate/client.hpp"
#include "quorate/membership_client.hpp"
#include "quorate/node_options.hpp"
#include "quorate/result.hpp"
#include "quorate/status.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <string>

namespace quorate::app {

/// Thread safety: `status` may be called from several threads at a time.
class cluster_access {
public:
  cluster_access() = default;
  cluster_access(const cluster_access&) = delete;
  cluster_access& operator=(const cluster_access&) = delete;
  virtual ~cluster_access() = default;

  virtual quorate::client client() = 0;
  virtual quorate::membership_client membership() = 0;
  /// What the node at that address says of itself; empty: the first that answers.
  virtual result<node_status> status(const std::string& address) = 0;
  virtual result<membership_change> provision(const std::string& address,
                                              const membership_policy& policy, bool force) = 0;
  /// All calls that begin from now on end by then; the maximum: each has its own deadline.
  virtual void set_deadline(std::chrono::steady_clock::time_point /* end */) {
    // A cluster in this process has none in common.
  }
};

using connector = std::function<result<std::unique_ptr<cluster_access>>(const remote_options&)>;

} // namespace quorate::app
