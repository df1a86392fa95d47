// Fetches and caches the cluster's members and their etcd client URLs.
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

/// A roster and the stored value from which it was read.
struct stored_roster {
  roster members;
  std::optional<versioned_value> stored_announcements; ///< The value of `announcements_key`.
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

  /// Returns the cached list, or `nullopt` if it has expired.
  std::optional<std::vector<pb::Member>> cached_members() const;
  /// Returns the cached list if still valid, and otherwise blocks to refresh it.
  std::vector<pb::Member> fetch();
  /// Refreshes the list regardless of the cache, so that it reflects a recent membership change.
  std::vector<pb::Member> fetch_uncached();
  /// Includes every acknowledged change, and fails instead of returning an older list.
  result<std::vector<pb::Member>> fetch_linearizable();

  /// Reads the roster from the leader. Blocks. Fails with `invalid_argument` if the endpoint has no
  /// membership client.
  result<stored_roster> read_roster() const;
  /// Stores the target size and announcements of `after` where they changed. Fails with
  /// `precondition_failed` if the announcements were modified concurrently.
  result<void> write_roster(const stored_roster& before, const roster& after) const;

private:
  using clock = std::chrono::steady_clock;

  struct cached_client_url {
    std::string url; ///< Empty if the node has no etcd endpoint.
    clock::time_point queried_at;
  };

  result<stored_roster> read_roster(node_id self, read_level level) const;
  std::vector<pb::Member> refresh(read_level level);
  void fetch_roster(const node_status& self, read_level level);
  void save_and_cache_roster(stored_roster found);
  std::vector<pb::Member> update_cache(node_id self);
  void fetch_client_urls(node_id self);

  const cluster& cluster_;
  std::mutex fetch_mutex_; ///< Guards `roster_` and `urls_`.
  roster roster_;
  std::map<node_id, cached_client_url> client_urls_;

  mutable std::mutex mutex_; ///< Guards the members below.
  std::vector<pb::Member> members_;
  clock::time_point cache_valid_until_;
};

} // namespace quorate::etcd
