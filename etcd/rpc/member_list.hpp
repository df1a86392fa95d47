// Which nodes there are, and where clients of etcd reach them.
#pragma once

#include "etcd/rpc/cluster.hpp"
#include "etcd/rpc/members.hpp"

#include <quorate/client.hpp>
#include <quorate/status.hpp>

#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace quorate::etcd {

/// A roster as it was read.
struct stored_roster {
  roster members;
  std::optional<versioned_value> announcements; ///< What their key had.
};

/// The leader knows the nodes and their client URLs. A node without a recorded URL, as below
/// feature level 5, is asked directly. The last list is kept for the time without a leader.
///
/// Thread safety: all methods may be called from any thread.
class member_list {
public:
  explicit member_list(const cluster& backend) : cluster_(backend) {
    // nop
  }

  /// None, if the last answers are too old.
  std::optional<std::vector<pb::Member>> cached() const;
  /// Waits for answers, unless those that are cached are new enough.
  std::vector<pb::Member> fetch();
  /// The same after a change of membership, which it has.
  std::vector<pb::Member> fetch_uncached();
  /// Includes every acknowledged change, and fails instead of returning an older list.
  result<std::vector<pb::Member>> fetch_linearizable();

  /// Waits for the leader. Errors: also `invalid_argument`, if the endpoint can't ask for nodes.
  result<stored_roster> read() const;
  /// Gives the cluster the target and the announcements of `after`, as far as they differ. Errors:
  /// `precondition_failed` if somebody else has changed the announcements meanwhile.
  result<void> write(const stored_roster& before, const roster& after) const;

private:
  using clock = std::chrono::steady_clock;

  struct client_url {
    std::string url; ///< Empty: the node serves no clients of etcd.
    clock::time_point queried_at;
  };

  result<stored_roster> read(node_id self, read_level level) const;
  std::vector<pb::Member> refresh(read_level level);
  void fetch_roster(const node_status& self, read_level level);
  void adopt_roster(stored_roster found);
  std::vector<pb::Member> update_cache(node_id self);
  void fetch_urls(node_id self);

  const cluster& cluster_;
  std::mutex fetch_mutex_; ///< Of what follows.
  roster roster_;
  std::map<node_id, client_url> urls_;

  mutable std::mutex mutex_; ///< Of what follows.
  std::vector<pb::Member> members_;
  clock::time_point valid_until_;
};

} // namespace quorate::etcd
