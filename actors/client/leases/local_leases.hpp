// The leases that this process keeps alive.
#pragma once

#include "quorate/lease.hpp"

#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

namespace quorate::api {

/// Lets a lock that knows only the id of its lease read that lease's clock, and bounds the time
/// that the destructors of many leases wait during an outage.
///
/// Thread safety: all methods may be called from any thread.
class local_leases {
public:
  void add(lease_id id, std::weak_ptr<lease::state> kept_alive) {
    const std::lock_guard guard{mutex_};
    leases_[id] = std::move(kept_alive);
  }
  void remove(lease_id id) {
    const std::lock_guard guard{mutex_};
    leases_.erase(id);
  }
  /// Returns null unless a `quorate::lease` of this process has that id.
  std::shared_ptr<const lease::state> find(lease_id id) const {
    const std::lock_guard guard{mutex_};
    const auto found = leases_.find(id);
    return found != leases_.end() ? found->second.lock() : nullptr;
  }

  /// Waits briefly for a revocation, unless an earlier revocation is overdue.
  void await_revocation(std::shared_future<result<void>> revocation) {
    std::unique_lock guard{mutex_};
    if (overdue_.valid() && overdue_.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
      return;
    guard.unlock();
    if (revocation.wait_for(revoke_timeout) == std::future_status::ready)
      return;
    guard.lock();
    overdue_ = std::move(revocation);
  }

private:
  /// Without this wait, a process that exits immediately would make other clients wait for the
  /// full TTL.
  static constexpr std::chrono::seconds revoke_timeout{1};

  mutable std::mutex mutex_;
  std::map<lease_id, std::weak_ptr<lease::state>> leases_;
  std::shared_future<result<void>> overdue_;
};

} // namespace quorate::api
