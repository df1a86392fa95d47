// Decides how many workers a thread pool adds while tasks wait.
//
// Thread safety: none. Pure: the caller reports the pool's state at a fixed interval.
#pragma once

#include <algorithm>
#include <cstddef>

namespace quorate::platform {

class pool_growth {
public:
  struct pool_state {
    std::size_t workers = 0;
    std::size_t idle_workers = 0; ///< Includes the workers that haven't started to run yet.
    std::size_t queued_tasks = 0;
    bool has_finished_task = false; ///< Within the last interval.
  };

  /// Adds a worker if all workers are blocked, and doubles the number added in each further
  /// interval in which no task finishes.
  std::size_t workers_to_add(const pool_state& pool) noexcept {
    if (pool.has_finished_task || pool.queued_tasks <= pool.idle_workers) {
      step_ = 1;
      return 0;
    }
    if (pool.idle_workers != 0)
      return 0; // Those workers wait for a processor, as additional workers would.
    const auto added = std::max(pool.workers / growth_divisor, std::min(step_, pool.queued_tasks));
    step_ = added >= pool.queued_tasks ? 1 : std::min(2 * step_, pool.workers + added);
    return added;
  }

private:
  /// A blocked pool grows by at least its size divided by this. Shard calls request one thread
  /// after the other, so they would otherwise gain only one thread per interval.
  static constexpr std::size_t growth_divisor = 16;

  std::size_t step_ = 1;
};

} // namespace quorate::platform
