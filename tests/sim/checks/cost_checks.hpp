// Checks that each driver step stays within its work budget, and that the log and the accounted
// memory stay within their bounds.
#pragma once

#include "runtime/base/work_meter.hpp"
#include "tests/sim/cluster/process.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

namespace quorate::sim {

/// The largest operations of a workload that can't be split. A step may exceed its budget by these.
struct indivisible_work {
  std::uint64_t keys = 2 * limits::keys_per_change_max; ///< Such as the keys of an expiring lease.
  std::uint64_t bytes = 4 * limits::txn_reply_bytes_max;
  /// The accounted memory of one write. If zero, the log and the memory aren't checked.
  std::uint64_t write_memory_bytes = 0;
};

class cost_checks {
public:
  explicit cost_checks(indivisible_work largest) : largest_(largest) {}

  /// Checks the work of one event and of the `take_effects` call after it.
  void check_step(const process& node, const base::measured_work& work,
                  const driver::effects& effects);
  /// Call it when the node's disk has changed.
  void check_log(const process& node) const;
  /// Call it after the effects of a tick. A node releases its unused files only in a tick, and may
  /// take many snapshots between two ticks while it catches up.
  void check_files(const process& node) const;

private:
  /// What a node had after its last step as a leader.
  struct leader_record {
    quorate::term term{};
    revision store{};
    bool counts_once = false;
    log_index snapshot_with_lagging_peer{};
  };

  void check_memory(const process& node);
  void check_leader(const process& node, bool counts_once, std::uint64_t used);

  indivisible_work largest_;
  std::map<std::size_t, leader_record> leaders_;
  std::uint64_t largest_snapshot_bytes_ = 0; ///< Of any node so far.
};

} // namespace quorate::sim
