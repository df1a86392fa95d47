// The saga example with default options, under steady HTTP load from callers that never retry.
#pragma once

#include "tests/simulation/helpers.hpp"

#include <quorate/health.hpp>

#include <array>
#include <list>
#include <map>
#include <optional>

namespace simulation_test {

inline int random_worker_count(simulation& world) {
  return world.random(2) == 0 ? 0 : 3;
}

inline std::string random_name(simulation& world, std::vector<std::string> names,
                               const std::string& except = {}) {
  names.erase(std::remove(names.begin(), names.end(), except), names.end());
  return names[world.random(names.size())];
}

/// Checks all the time that replies are linearizable, and that no host fails requests for 15 s
/// while it is ready and the cluster is healthy.
class loaded_service {
public:
  using duration = std::chrono::milliseconds;

  /// The delays and failures that the callers may notice.
  struct bounds {
    duration pause{};
    bool unkeyed_requests_may_fail = true;
    std::string failed_host{}; ///< The requests that this host has accepted don't count.
  };

  /// Without workers, the three members host the entities. Returns when the load is running.
  loaded_service(simulation& world, int worker_count);

  const std::vector<std::string>& hosts() const noexcept {
    return hosts_;
  }
  /// Returns the hosts and the servers.
  std::vector<std::string> processes() const;
  /// Starts a process of the layout again, or adds a host.
  void start(const std::string& name);
  void await_ready(const std::string& host);
  static bool is_ready(const std::string& host);
  health_findings health();
  /// Returns the fencing tokens of all shards of one set.
  std::vector<std::uint64_t> tokens();
  /// Waits until each key has been served once.
  void await_all_keys();
  /// Adds a payment worker, and callers that place an order and follow its stream. An order needs
  /// messages and a job, and counts as one request with an idempotency key.
  void start_orders();
  /// Returns the median latency of the requests or orders that have started since that time.
  duration median_latency(duration since, bool of_orders) const;

  /// Stops the load, and checks that each acknowledged request was counted once.
  void finish();
  void finish(const bounds& limits);

private:
  static constexpr std::size_t key_count = 12;

  struct outcome {
    std::string host;
    bool has_key = false;
    duration started{};
    duration latency{};
    std::string failure;
    bool is_order = false;
  };
  struct counter {
    int newest = 0; ///< The highest value in any reply.
    int acknowledged = 0;
    int sent = 0;
  };
  struct host_state {
    bool is_in_rotation = false;
    std::optional<duration> failing_since;
    duration last_failure{};
    duration last_signal{}; ///< When the host was last unready, or the cluster unhealthy.
  };

  void add_load(const std::string& host);
  void probe(const std::string& host);
  void send(const std::string& host, bool has_key);
  /// Returns the failure, or an empty string.
  std::string restock(const std::string& host, std::size_t key, int count, bool has_key);
  void order(const std::string& host);

  simulation& world_;
  const bool has_workers_;
  std::vector<std::string> hosts_;
  std::map<std::string, host_state> states_;
  std::array<counter, key_count> counters_{};
  std::vector<outcome> outcomes_;
  int last_idempotency_key_ = 0;
  int last_order_ = 0;
  std::list<background_load> loads_;
};

} // namespace simulation_test
