// A settled cluster with one writing client and no faults, for simulations that follow a script.
//
// Thread safety: none. Errors: a failed check throws a `violation`.
#pragma once

#include "tests/sim/clients/clients.hpp"
#include "tests/sim/clients/operators.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/faults/swarm.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

namespace quorate::sim {

/// Draws the delays of a seed, with the default policy and ten ticks per election timeout.
swarm draw_small_cluster(std::uint64_t seed);

class small_cluster {
public:
  small_cluster(std::uint64_t seed, const swarm& plan, trace& lines, coverage& situations);

  /// Starts processes with new names, and returns their indexes. The first call bootstraps the
  /// cluster. With `zones`, the processes are in that many zones in turn.
  std::vector<std::size_t> start_new(std::size_t count, std::size_t zones = 0,
                                     node_kind kind = node_kind::durable);

  /// Throws unless the condition holds within `timeout`. Evaluates it every 10 ms.
  void await(const char* promise, const std::function<bool()>& condition,
             micros timeout = seconds(60));
  void await_settled();
  void await_write();

  /// Returns whether the process's disk has a vote in the committed configuration.
  bool has_vote(std::size_t process) const;

  world& nodes() noexcept {
    return world_;
  }

private:
  const driver::options options_;
  world world_;
  founder founder_;
  workload workload_;
  client client_;
};

} // namespace quorate::sim
