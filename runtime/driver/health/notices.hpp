// Detects the state changes of a node that are reported to the embedding service.
#pragma once

#include "quorate/notice.hpp"
#include "runtime/driver/driver.hpp"

#include <string>
#include <vector>

namespace quorate::driver {

/// Produces notices by comparing the node's state with the state seen at the previous
/// `take_changes` call.
///
/// Thread safety: not thread-safe. Complexity: O(1).
class notices {
public:
  /// Returns the changes since the last call, in reporting order.
  std::vector<notice> take_changes(const driver& node);

private:
  errc last_halt_code_ = errc::none;
  node_id last_reported_leader_{};
  disk_room free_space_ = disk_room::enough;
  std::string last_duplicate_cluster_warning_; ///< The last reported message about another cluster.
  std::string last_divergence_;
};

} // namespace quorate::driver
