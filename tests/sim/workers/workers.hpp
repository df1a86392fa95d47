// Manages the simulated sharding processes: starts them, injects faults, and checks liveness after
// the cluster has healed.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/random.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/faults/swarm.hpp"
#include "tests/sim/workers/shard_checks.hpp"
#include "tests/sim/workers/worker.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

namespace quorate::sim {

class workers {
public:
  workers(world& sim_world, base::random rng, const swarm& plan);

  void begin();
  /// Stops injecting faults. Some processes stay down permanently, and the rest restart.
  void quiesce();
  /// Checks that in a healed cluster all shards get an owner and are balanced, all jobs complete,
  /// no shard moves needlessly, and all processes can leave.
  void require_convergence();

private:
  struct worker_slot {
    worker_options options;
    worker* current_incarnation = nullptr; ///< The latest incarnation.
    /// Number of faults injected so far that could expire the process's lease.
    std::size_t lease_loss_count = 0;
    bool stays_down = false; ///< The process is not restarted after healing.
  };

  void start_worker(worker_slot& slot);
  void start_worker_later(worker_slot& x, micros about);
  void schedule_fault();
  void schedule_deployment(std::size_t slot_index);
  void schedule_replication();
  void schedule_failover();
  void change_leader();
  void inject_fault(worker_slot& slot);
  void inject_lease_loss(worker_slot& slot);
  bool run_until(const std::function<bool()>& condition, micros timeout);
  bool all_shards_active() const;
  bool is_balanced() const;
  bool are_durable_entities_idle() const;
  void require_durable_convergence();
  void require_retention_ends();
  void require_exit_of_all();
  void require_stable_placement();
  void require_minimal_moves_on_join();
  void require_graceful_exit(const std::vector<worker*>& leaving);

  world& world_;
  base::random rng_;
  const bool is_durable_workload_;
  const int healed_restart_count_; ///< How often a process joins and leaves the healed cluster.
  worker_options options_;         ///< Options common to all workers.
  worker_environment environment_;
  shard_checks& shard_checks_ = environment_.shard_checker;
  std::vector<worker_slot> worker_slots_;
  worker_slot late_joiner_; ///< An additional process that joins after the cluster has healed.
  std::vector<std::unique_ptr<worker>> incarnations_;
  bool faults_stopped_ = false;
};

} // namespace quorate::sim
