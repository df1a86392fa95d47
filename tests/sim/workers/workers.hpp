// The processes that share shards: which of them there are, what befalls them while the cluster has
// its own faults, and what has to come of it once everything is healed.
//
// Thread safety: none.
#pragma once

#include "runtime/base/random.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/workers/shard_checks.hpp"
#include "tests/sim/workers/worker.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

namespace quorate::sim {

class workers {
public:
  workers(world& sim_world, base::random rng, std::size_t count, bool large_values);

  void begin();
  /// Some are gone for good, the others come back, and nothing befalls them any more.
  void quiesce();
  /// In a healed cluster: each shard finds its holder and each process its part, all jobs are done,
  /// nothing moves without need, and all leave in the end.
  void require_convergence();

private:
  struct worker_slot {
    worker_options options;
    worker* current = nullptr; ///< Its last life.
    std::size_t losses = 0;    ///< How often it was lost with its shards.
    bool stays_down = false;   ///< When the others come back.
  };

  void start(worker_slot& slot);
  void start_later(worker_slot& x, micros about);
  void schedule_fault();
  void inject_fault(worker_slot& slot);
  void lose_lease(worker_slot& slot);
  bool run_until(const std::function<bool()>& condition, micros timeout);
  bool all_shards_active() const;
  bool is_balanced() const;
  void require_stable_placement();
  void require_minimal_moves_on_join();
  void require_departure(const std::vector<worker*>& leaving);

  world& world_;
  base::random rng_;
  worker_options options_; ///< Of all.
  worker_environment common_;
  shard_checks& checks_ = common_.shards;
  std::vector<worker_slot> slots_;
  worker_slot newcomer_; ///< Joins when everything is healed.
  std::vector<std::unique_ptr<worker>> incarnations_;
  bool quiescing_ = false;
};

} // namespace quorate::sim
