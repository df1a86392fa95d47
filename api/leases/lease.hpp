// The state of a public lease: until when it is valid, and the callback for its loss.
#pragma once

#include "quorate/lease.hpp"
#include "actors/lease_signals.hpp"
#include "api/callbacks/call_queue.hpp"
#include "api/facade.hpp"

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <mutex>

namespace quorate {

/// A lease whose time is over stays lost: a later renewal doesn't bring it back.
///
/// Thread safety: all methods may be called from any thread.
class lease::state : public std::enable_shared_from_this<lease::state> {
public:
  /// Keeps the client's session open.
  state(std::shared_ptr<client::state> owner, on_lease_lost on_lost);

  /// Called once the lease was granted. Keeps it alive.
  void start_keep_alive(lease_id id, actors::lease_validity since);

  lease_id id() const;
  std::chrono::milliseconds ttl() const;
  std::chrono::milliseconds left() const;

  /// Ends the lease without calling its user. Idempotent; `done` may be empty.
  void revoke(client::callback<void> done);
  /// Ends the lease for its user: afterwards no callback is under way. Waits a little for the
  /// cluster, on threads that may wait.
  void close();

private:
  void handle(const actors::lease_update& update);
  void mark_lost(const error& reason);
  std::chrono::milliseconds remaining_at(std::chrono::milliseconds now) const;

  const std::shared_ptr<client::state> client_;
  const on_lease_lost on_lost_;
  const std::shared_ptr<api::callback_queue> callbacks_;

  mutable std::mutex mutex_; ///< Guards what follows.
  lease_id id_{};
  actors::lease_validity validity_;
  bool is_invalid_ = false; ///< The lease was lost, or ended by its user.
  bool is_revoked_ = false; ///< The cluster doesn't have the lease any more, or was asked to end
                            ///< it.
};

} // namespace quorate
