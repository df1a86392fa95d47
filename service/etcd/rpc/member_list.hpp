// Fetches and caches the cluster's members and their etcd client URLs.
#pragma once

#include "service/etcd/rpc/cluster.hpp"
#include "service/etcd/rpc/members.hpp"

#include <quorate/client.hpp>
#include <quorate/status.hpp>

#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace quorate::etcd {

/// A roster (the nodes and announced members), with the stored value from which its announcements
/// were parsed.
struct stored_roster {
  roster members;
  std::optional<versioned_value> stored_announcements; ///< The value of `member_announcements_key`.
};

/// Caches the member list, which it reads from the leader together with the client URLs. A node
/// whose URL the leader has not recorded yet is queried directly. While there is no leader, the
/// last known list is served.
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
  /// Returns a member list that includes every acknowledged change. Fails instead of returning an
  /// older list.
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
  std::mutex fetch_mutex_; ///< Guards `roster_` and `client_urls_`.
  roster roster_;
  std::map<node_id, cached_client_url> client_urls_;

  mutable std::mutex mutex_; ///< Guards the members below.
  std::vector<pb::Member> members_;
  clock::time_point cache_valid_until_;
};

} // namespace quorate::etcd
