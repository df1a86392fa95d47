// The state of a public lease: its expiry time and its `on_lost` callback.
#pragma once

#include "quorate/lease.hpp"
#include "actors/client/lease_signals.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "actors/process/facade.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <mutex>

namespace quorate {

/// An expired lease stays lost, even if a renewal arrives later.
///
/// Thread safety: all methods may be called from any thread.
class lease::state : public std::enable_shared_from_this<lease::state> {
public:
  /// Holds `owner`, so that the client's session stays open while the lease exists.
  state(std::shared_ptr<client::state> owner, on_lease_lost on_lost);

  /// Starts the keep-alives for a granted lease.
  void start_keep_alive(lease_id id, actors::lease_validity since);

  lease_id id() const;
  std::chrono::milliseconds ttl() const;
  std::chrono::milliseconds remaining_ttl() const;

  /// Revokes the lease without calling `on_lost`. Sends a request unless the cluster has confirmed
  /// an earlier revocation. `done` may be empty.
  void revoke(client::callback<void> done);
  /// Waits for running callbacks, then revokes the lease. Waits briefly for the revocation if this
  /// thread may block.
  void close();

private:
  void on_keep_alive_result(const actors::lease_update& update);
  void mark_lost(const error& reason);
  std::chrono::milliseconds remaining_ttl_at(std::chrono::milliseconds now) const;

  const std::shared_ptr<client::state> client_;
  const on_lease_lost on_lost_;
  const std::shared_ptr<api::callback_queue> callback_queue_;

  mutable std::mutex mutex_; ///< Guards the members below.
  lease_id id_{};
  actors::lease_validity validity_;
  bool is_lost_or_revoked_ = false; ///< True if the lease was lost, or revoked by its user.
  /// True once the cluster has confirmed a revocation. Shared with the revocation's callback, which
  /// may outlive this object.
  const std::shared_ptr<std::atomic<bool>> is_revoked_ = std::make_shared<std::atomic<bool>>(false);
};

} // namespace quorate
