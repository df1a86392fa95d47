// What the service of a node's process is told of it.
#pragma once

#include "quorate/notice.hpp"
#include "runtime/driver/driver.hpp"

#include <string>
#include <vector>

namespace quorate::driver {

/// Compares the node with how it was at the last look.
///
/// Thread safety: none. Complexity: O(1).
class notices {
public:
  /// What has changed, in the order in which it is to be told.
  std::vector<notice> take_changes(const driver& node);

private:
  errc halted_ = errc::none;
  node_id leader_{};
  disk_room free_space_ = disk_room::enough;
  std::string other_cluster_; ///< What was said of it.
};

} // namespace quorate::driver
