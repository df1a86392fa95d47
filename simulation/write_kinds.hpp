// Groups a service's recent writes into kinds, so that a frequent write doesn't attract every
// fault.
//
// Thread safety: not thread-safe.
#pragma once

#include "actors/process/simulation_hooks.hpp"
#include "simulation/kernel/time.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorate::simulated {

/// A path in the tree of kinds: the write's group, the first segments of its key, and its
/// operation. A shorter path stands for all kinds below it.
using write_kind = std::vector<std::string>;

write_kind kind_of(const simulation_hooks::write& write);

class write_kinds {
public:
  void add(const write_kind& kind, nanos now);
  /// Chooses evenly at each level of the tree, except that the group of the service's unconditional
  /// writes counts `unconditional_weight` times. `choice` is a random number.
  write_kind choose(std::uint64_t choice, std::size_t unconditional_weight, nanos now);

private:
  void remove_old_branches(const write_kind& parent, nanos now);

  /// When each branch of a path was last written.
  std::map<write_kind, std::map<std::string, nanos>> branches_;
};

} // namespace quorate::simulated
