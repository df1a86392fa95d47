// Tracks the auth changes in the log that a node has started with.
//
// The commit index on disk may be older than an auth change that the node enforced before it
// stopped. Until the node has applied those changes again, its state allows too much.
//
// Thread safety: none; owned by the replica.
#pragma once

#include "messages/raft.hpp"

#include <vector>

namespace quorate::driver {

class auth_replay {
public:
  /// O(entries).
  explicit auth_replay(const std::vector<raft::entry>& entries);

  /// Whether an unapplied entry may restrict access. `last` is the current end of the log, which a
  /// new leader may have truncated.
  bool has_unapplied_change(log_index applied, log_index last, bool auth_enabled) const noexcept;

private:
  log_index last_auth_enable_index_{};
  log_index last_change_index_{}; ///< Last change of users or roles. Tokens never restrict access.
};

} // namespace quorate::driver
