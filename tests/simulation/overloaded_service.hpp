// Three members whose handlers take as long as each request says, and open-loop HTTP callers.
#pragma once

#include "tests/simulation/helpers.hpp"

#include <quorate/health.hpp>

#include <optional>

namespace simulation_test {

/// Hosts the sets `busy` and `quiet`. An entity counts its requests.
class overloaded_service {
public:
  using duration = std::chrono::milliseconds;

  struct request {
    std::string entity; ///< SET/KEY.
    duration handler_time{};
    bool has_key = false;
    duration timeout = 12s; ///< The caller then closes its connection.
    std::string host{};     ///< Empty: a random host.
  };
  struct outcome {
    duration started{};
    duration ended{};
    int status = 0;          ///< Zero: no response.
    bool is_refused = false; ///< The response has `overloaded` and `Retry-After`.
    int count = 0;

    duration latency() const noexcept {
      return ended - started;
    }
  };

  explicit overloaded_service(simulation& world, const shards_options& options = {});

  outcome send(const request& sent);
  /// Starts callers at random times, whether or not earlier callers have finished.
  std::vector<outcome> offer(int per_second, duration length, const std::function<outcome()>& call);
  /// A `timeout` of zero is unlimited.
  void start_job_at_each_host(duration handler_time, duration timeout);
  std::optional<health_problem> problem(health_check check);

private:
  simulation& world_;
  int last_idempotency_key_ = 0;
};

} // namespace simulation_test
