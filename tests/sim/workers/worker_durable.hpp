// The part of a simulated process that hosts durable entities on its shards with a
// `durable::engine`, and makes requests to them. In addition to the cluster's faults, its store
// requests are refused, or time out and arrive late.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/client/durable/engine.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/workers/durable_checks.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <set>

namespace quorate::sim {

struct durable_workload {
  durable::engine_options engine;
  std::uint64_t entities = 1;
  std::uint64_t pause_ms_max = 0; ///< Between bursts of requests.
  std::uint64_t handler_ms_max = 0;
  std::uint64_t fail_percent = 0;    ///< Deliveries whose handler fails.
  std::uint64_t late_percent = 0;    ///< Store requests that time out, and may arrive later.
  std::uint64_t refused_percent = 0; ///< Store requests that are refused.
};

durable_workload random_durable_workload(base::random rng, const std::string& set,
                                         std::uint32_t shard_count);

class worker_durable {
public:
  /// The interface to the process.
  struct host {
    /// Runs the action when the process isn't paused, and never if the process has died.
    std::function<void(std::function<void()>)> post;
    std::function<void(sharding::request, std::function<void(durable::store_response)>)> submit;
    client_side::watch_client& watches;
  };

  worker_durable(world& cluster, base::random rng, const durable_workload& workload,
                 durable_checks& checks, host process);

  void start();
  /// Stops the requests and the injected faults.
  void quiesce() noexcept;
  void acquire(std::uint32_t shard, revision token);
  void release(std::uint32_t shard);
  /// Returns false if the watch isn't the engine's.
  bool on_watch(kv::watch_id id, const client_side::watch_notification& update);
  /// Returns whether there was anything to do.
  bool step();
  std::uint64_t due_ms() const {
    return engine_.due_ms();
  }
  bool is_idle() const noexcept {
    return requests_.empty();
  }

private:
  /// Returns the engine, set to the current time.
  durable::engine& engine();
  void make_request(const std::string& entity);
  durable::handler_result handle(const durable::invocation& input);
  void submit(durable::request_id id, const sharding::request& request);
  void post_after(std::uint64_t delay_ms, std::function<void()> action);

  world& world_;
  base::random rng_;
  durable_workload workload_;
  durable_checks& checks_;
  const host host_;
  const std::uint64_t clock_offset_ms_;
  durable::engine engine_;
  std::set<std::uint32_t> shards_;
  std::map<durable::call_id, std::size_t> requests_; ///< The commands that await a reply.
  std::uint64_t last_call_ = 0;
  bool is_quiescing_ = false;
};

} // namespace quorate::sim
