// Distributed locks with fencing tokens.
//
//   auto nightly = client.lock("jobs/nightly");
//   quorate::txn write;
//   write.when = {nightly->still_held()};
//   write.then = {quorate::put_request{"report", text}};
#pragma once

#include <quorate/export.hpp>
#include <quorate/fencing_token.hpp>
#include <quorate/lease.hpp>
#include <quorate/result.hpp>
#include <quorate/txn.hpp>
#include <quorate/types.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace quorate {

/// Options of `client::lock` and `election::campaign`.
struct lock_options {
  /// The lease TTL: how long other processes wait after the holder crashes.
  std::chrono::milliseconds ttl = std::chrono::seconds{10};
  /// How long a blocking call waits for the lock. Zero: try once.
  std::chrono::milliseconds wait = std::chrono::milliseconds::max();
  std::string value{}; ///< The value that others see for this holder or waiter.
  /// Called if a held lock is lost: with the errors of a lost lease, or with `key_absent` if its
  /// key was deleted.
  on_lease_lost on_lost{};
  /// The lease of the lock's key. By default the lock has its own lease with `ttl`. With a lease
  /// that the caller keeps alive, several locks expire together. Locking again with the same lease
  /// keeps the position in the queue, and updates the value.
  lease_id lease{};
};

/// Called once, when the lock is acquired or can't be acquired. May block.
using on_lock_held = std::function<void(result<fencing_token>)>;

/// A fair lock, stored as etcd's clients store it: a key of `NAME/` plus the lease id in
/// hexadecimal. The oldest key holds the lock, and each waiter watches only its predecessor.
///
/// **A stalled or partitioned holder may lose the lock without noticing.** Fence every write: in
/// quorate's store with `still_held` as a transaction's condition, elsewhere by rejecting a token
/// that is lower than a token seen before.
///
/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class QUORATE_EXPORT lock {
public:
  class QUORATE_LOCAL state;
  explicit lock(std::shared_ptr<state> implementation);
  lock(lock&&) noexcept;
  lock& operator=(lock&&) noexcept;
  /// Waits for running callbacks, then releases the lock, waiting for the cluster as `~lease` does.
  /// If the caller supplied `lock_options::lease`, doesn't wait for the cluster, and an outage can
  /// leave the lock held until that lease ends: use `release` to be sure. A pending acquisition is
  /// cancelled.
  ~lock();

  /// Returns whether the lock is held, judging lease expiry by the local clock. The expiry of a
  /// caller-supplied lease is tracked only if it is a `quorate::lease` of the same node or
  /// connection.
  bool held() const;
  /// Returns the fencing token, which increases with each new holder; zero: not acquired yet.
  fencing_token token() const;
  /// Returns a transaction condition that is true only while this object holds the lock.
  comparison still_held() const;

  /// Updates the published value. Errors: `precondition_failed` if the lock was lost.
  result<revision> announce(std::string value);

  /// Releases the lock, or cancels its acquisition. Succeeds once the cluster has confirmed that
  /// the lock's key is gone, also for a lost lock, so the next waiter can acquire the lock. After
  /// an error, `held` is false, but the key may remain until its lease ends: call `release` again.
  /// Errors: those of a store request.
  result<void> release();

  /// Detaches this object, and leaves the lock held until its lease expires or its key is deleted.
  /// Applies only to a held lock with a caller's lease; any other lock is released.
  void detach();

private:
  std::shared_ptr<state> state_;
};

} // namespace quorate
