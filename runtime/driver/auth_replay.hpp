// Tracks the auth changes that were already in the log when the node started.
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
  /// Returns whether the entry is an auth change that may restrict access.
  static bool may_restrict_access(const raft::entry& entry);

  /// Scans the log for auth changes, in O(entries). `paged` must include each entry before `tail`
  /// that may restrict access.
  auth_replay(const std::vector<raft::entry>& paged, const std::vector<raft::entry>& tail);

  /// Returns whether an auth change that may restrict access has yet to be replayed. `last` is the
  /// current last log index; a new leader may have truncated the log since startup.
  bool has_unapplied_change(log_index applied, log_index last, bool auth_enabled) const noexcept;

private:
  log_index last_auth_enable_index_{};
  /// Log index of the last change of users or roles. Token entries are ignored, because they never
  /// restrict access.
  log_index last_change_index_{};
};

} // namespace quorate::driver
