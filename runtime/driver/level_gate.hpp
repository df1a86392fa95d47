// Raises the data of an earlier release to `membership::feature_level_min` before it is served.
//
// Below that level, a replica replicates and votes, but reports that it is loading, and serves no
// client. An elected leader doesn't establish its leadership, so neither its controller nor its
// store services run. After its no-op, it only completes a joint change, and proposes one `update`
// that raises the rows of all members and learners.
//
// A node of release 0.7.0 can be held at a lower level with `--feature-level`. It would halt when
// it applied that `update`, so the leader transfers its leadership to such a voter instead.
//
// Thread safety: none; owned by the leadership.
#pragma once

#include "quorate/result.hpp"
#include "messages/membership.hpp"
#include "runtime/membership/nodes_config.hpp"
#include "runtime/raft/status.hpp"

#include <cstdint>
#include <map>
#include <vector>

namespace quorate::driver {

inline bool has_served_level(const membership::nodes_config& nodes) {
  return nodes.feature_level() >= membership::feature_level_min;
}

/// Returns whether the nodes config exists, and is below the served level.
inline bool awaits_level_raise(const membership::nodes_config& nodes) {
  return !nodes.members().empty() && !has_served_level(nodes);
}

/// Explains why a replica with this nodes config doesn't serve. Returns `none` if it may.
error describe_level_wait(const membership::nodes_config& nodes);

class level_gate {
public:
  struct decision {
    bool raises_level = false;
    /// The voters that have replied, and that the raise might halt.
    std::vector<node_id> held_voters;
  };

  /// Records the versions in a node's heartbeat, which it sends while its row is outdated.
  void record_report(node_id node, const node_versions& versions);

  /// Decides for a leader whose nodes config awaits the raise, and isn't joint. Call it once per
  /// tick. O(peers).
  decision tick(const membership::nodes_config& nodes, const std::vector<raft::peer_status>& peers,
                std::uint64_t election_ticks);

private:
  std::map<node_id, std::uint16_t> reported_levels_;
  std::uint64_t waited_ticks_ = 0;
};

} // namespace quorate::driver
