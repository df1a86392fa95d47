// One incarnation of a simulated sharding process: `sharding::participant` and the production
// client, wired as the actors wire them. As on real connections, each request gets a reply or the
// process learns that the node disconnected.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/client/caller.hpp"
#include "runtime/client/watch_client.hpp"
#include "runtime/sharding/participant.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/workers/call_checks.hpp"
#include "tests/sim/workers/call_connections.hpp"
#include "tests/sim/workers/shard_checks.hpp"
#include "tests/sim/workers/worker_calls.hpp"
#include "tests/sim/workers/worker_durable.hpp"
#include "tests/sim/workers/worker_jobs.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace quorate::sim {

struct worker_options {
  sharding::process_entry_options process;
  sharding::shard_options shards;
  // Behaviour of the user callbacks:
  std::uint64_t callback_ms_max = 5;
  /// The percentage of callbacks that exceed their timeout.
  std::uint64_t callback_hang_percent = 0;
  std::uint64_t callback_failure_percent = 0;
  call_profile calls;
  job_profile jobs;
  std::optional<durable_workload> durable;
  std::function<void()> on_crash; ///< Called after a handler has crashed the process.
};

/// The checkers and connections that all workers share.
struct worker_environment {
  shard_checks shard_checker;
  call_checks call_checker;
  call_connections network;
  job_checks job_checker;
  durable_checks durable;
};

class worker {
public:
  worker(world& sim_world, base::random rng, const worker_options& options,
         worker_environment& common, worker_number number);

  void begin();

  // -- faults -------------------------------------------------------------------------------------

  /// Pauses the process: events are delayed while its clock keeps running.
  void pause(micros duration);
  /// Pauses when the next call arrives, so that the call is the first event after the pause.
  void pause_at_next_call(micros duration) {
    shard_calls_.inject_before_next_request([this, duration] { pause(duration); });
  }
  /// Partitions the process from the nodes in the bit mask `nodes`.
  void partition_from_nodes(std::uint64_t nodes, micros duration);
  /// Partitions the process from all other workers for `duration`.
  void partition_from_workers(micros duration);
  /// Cuts a durable host off from all processes, while its own callers keep reading.
  void isolate_with_readers(micros duration);
  void kill();
  /// Releases all shards and exits gracefully.
  void shut_down_gracefully();
  /// Compacts the store, possibly dropping history that a watch needs.
  void compact_store(revision to);
  /// Stops injecting callback faults, and heals the process's partitions.
  void stop_injecting_faults() {
    options_.callback_hang_percent = options_.callback_failure_percent = 0;
    partitioned_until_.clear();
    shard_calls_.stop_injecting_faults();
    if (jobs_)
      jobs_->quiesce();
    if (durable_)
      durable_->quiesce();
  }

  // -- state --------------------------------------------------------------------------------------

  const std::string& name() const noexcept {
    return options_.process.name;
  }
  worker_number incarnation_number() const noexcept {
    return incarnation_number_;
  }
  std::uint32_t weight() const noexcept {
    return options_.shards.weight;
  }
  bool is_alive() const noexcept {
    return is_alive_;
  }
  bool is_paused() const noexcept {
    return world_.now() < paused_until_;
  }
  /// Returns the process's queue worker, or null if it has none.
  worker_jobs* jobs() noexcept {
    return jobs_ ? &*jobs_ : nullptr;
  }
  bool has_durable_work() const {
    return is_alive_ && durable_ && !durable_->is_idle();
  }
  /// Returns whether a shard's callback is running, or the process refuses a shard whose callback
  /// has recently failed.
  bool has_unsettled_shard() const {
    const auto* shards = participant_.find_shard_owner(shard_set_id_);
    return is_alive_ && shards != nullptr
           && (shards->has_pending_callbacks() || !shards->stuck_shards().empty());
  }
  bool is_old_release() const noexcept {
    return durable_ && durable_->is_old_release();
  }
  bool is_shutting_down() const noexcept {
    return is_shutting_down_;
  }

private:
  using action = std::function<void()>;
  using reply_callback = std::function<void(client_side::reply_content)>;
  using store_callback = std::function<void(sharding::store_response)>;
  struct connection {
    kv::watcher_id id{};
    std::uint64_t number = 0; ///< Unique among this process's connections.
    bool is_broken = false;   ///< Broken, but the process has not noticed yet.
  };

  void run_when_active(action task);
  void run_until_idle();
  bool run_once();
  void schedule_wakeup();
  void submit_store_request(sharding::request request, store_callback then);
  void dispatch_user_callbacks(const sharding::participant::effects& effects);
  void start_user_callback(const sharding::participant::user_callback& callback);
  void run_callback(const sharding::participant::user_callback& callback, bool is_graceful = true);
  bool advance_shutdown();

  // -- connections (worker_links.cpp) ---------------------------------------------------------------------------------
  std::uint64_t connect(const std::string& address);
  void on_disconnected(const std::string& address, std::uint64_t connection_id);
  void break_connection(const std::string& address);
  void send(const client_side::outgoing_request& request);
  void deliver(const client_side::outgoing_request& request, const reply_callback& then);
  void send_to_node(std::size_t node, const client_side::request_content& request,
                    const reply_callback& then);
  void send_watch_requests(const std::string& address, const kv::watch_request_batch& calls);

  std::uint64_t now_ms() const {
    return world_.now() / 1'000;
  }

  world& world_;
  base::random rng_;
  worker_options options_;
  shard_checks& shard_checks_;
  worker_number incarnation_number_;
  client_side::caller store_client_;
  client_side::watch_client watch_client_;
  sharding::participant participant_;
  sharding::shard_set_id shard_set_id_;
  worker_calls shard_calls_;
  std::optional<worker_jobs> jobs_; ///< Empty if the run has no queue.
  std::optional<worker_durable> durable_;
  std::map<client_side::call_id, store_callback> pending_store_requests_;
  std::uint64_t last_call_id_ = 0;
  /// The connections to cluster nodes, keyed by node address.
  std::map<std::string, connection> connections_;
  std::uint64_t last_connection_number_ = 0;
  /// For each node index, the time at which this process can reach that node again.
  std::map<std::size_t, micros> partitioned_until_;
  micros paused_until_ = 0;
  std::uint64_t wakeup_ms_ = sharding::never;
  bool is_alive_ = true;
  bool is_shutting_down_ = false;
  bool has_closed_set_ = false;
};

} // namespace quorate::sim
