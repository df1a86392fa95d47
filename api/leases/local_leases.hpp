// The leases that this process keeps alive.
#pragma once

#include "quorate/lease.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <utility>

namespace quorate::api {

/// Lets a lock that knows only the id of its lease read that lease's clock.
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

private:
  mutable std::mutex mutex_;
  std::map<lease_id, std::weak_ptr<lease::state>> leases_;
};

} // namespace quorate::api
