// Manually raised NOSPACE alarms. An internal key lists the affected member ids, and exists only
// while an alarm is raised.
#pragma once

#include "service/etcd/rpc/outcome.hpp"

#include <quorate/client.hpp>
#include <quorate/status.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <set>

namespace quorate::etcd {

/// Caches whether a NOSPACE alarm is raised, so that puts need no extra read. The local replica may
/// be stale, so a local read can only invalidate the cached "no alarm" state. Only a linearizable
/// read can confirm that state.
///
/// Thread safety: all methods may be called from any thread.
class alarms : public std::enable_shared_from_this<alarms> {
public:
  using member_ids = std::set<std::uint64_t>;

  /// Returns true if the cache confirms that no alarm is raised. If it returns false, writes that
  /// add data must call `check_space` first.
  bool are_clear() const noexcept {
    return invalidation_count_.load() == resolved_invalidations_.load();
  }
  /// Reports an error if an alarm is raised or the alarm key cannot be read.
  void check_space(client store, done_callback on_done);

  void read_alarmed_members(client store, read_level level, client::callback<member_ids> done);
  member_ids cached_alarmed_members() const;

  /// Raises or clears a member's alarm, and returns whether that changed anything. Blocks.
  result<bool> set_alarm(client store, std::uint64_t member, bool is_raised);

  /// Refreshes the cache. Call after each poll of the node's status, from one thread at a time.
  void refresh(const client& store, const node_status& node, bool has_leader);

private:
  using clock = std::chrono::steady_clock;

  void update_cache(const member_ids& raised, read_level level);

  /// Counts invalidations of the cached "no alarm" state. Starts at 1, because the initial state is
  /// unknown.
  std::atomic<std::uint64_t> invalidation_count_{1};
  std::atomic<std::uint64_t> resolved_invalidations_{0};
  mutable std::mutex mutex_; ///< Guards the members below, and writes to `resolved_invalidations_`.
  member_ids alarmed_members_;
  bool is_refreshing_ = false; ///< True while a read started by `refresh` is in flight.
  revision refreshed_revision_{};
  clock::time_point refreshed_at_;
};

} // namespace quorate::etcd
