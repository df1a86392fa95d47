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
  workers(world& in, base::random draw, std::size_t count, bool large_values);

  void begin();
  /// Some are gone for good, the others come back, and nothing befalls them any more.
  void calm_down();
  /// In a healed cluster: each shard finds its holder and each process its part, all jobs are done,
  /// nothing moves without need, and all leave in the end.
  void require_shares();

private:
  struct place {
    worker_options how;
    worker* present = nullptr; ///< Its last life.
    std::size_t losses = 0;    ///< How often it was lost with its shards.
    bool stays_away = false;   ///< When the others come back.
  };

  void start(place& x);
  void start_later(place& x, micros about);
  void befall();
  void strike(place& x);
  void lose_lease(place& x);
  bool comes_true(const std::function<bool()>& condition, micros at_most);
  bool are_all_worked_on() const;
  bool has_fair_parts() const;
  void require_peace();
  void require_cheap_join();
  void require_departure(const std::vector<worker*>& of);

  world& world_;
  base::random draw_;
  worker_options habits_; ///< Of all.
  shared_work common_;
  shard_checks& checks_ = common_.shards;
  std::vector<place> places_;
  place newcomer_; ///< Joins when everything is healed.
  std::vector<std::unique_ptr<worker>> lives_;
  bool calm_ = false;
};

} // namespace quorate::sim
