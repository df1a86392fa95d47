// The state of a public lock: its lease, its queue entry, and its watch.
#pragma once

#include "quorate/client.hpp"
#include "quorate/lock.hpp"
#include "actors/client/watches/watch.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "actors/process/facade.hpp"
#include "runtime/client/lock_queue_entry.hpp"

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace quorate {

/// Manages a distributed lock from request to release. While waiting, watches the preceding key in
/// the lock's queue. Once the lock is held, watches its own key for deletion.
///
/// Thread safety: all methods may be called from any thread. No callback or destructor runs while
/// `mutex_` is held.
class lock::state : public std::enable_shared_from_this<lock::state> {
public:
  state(std::shared_ptr<client::state> owner, std::string name, lock_options options);

  /// Makes `acquire` fail instead of waiting if the lock is taken. Must be called before `acquire`.
  void set_try_lock_mode() noexcept {
    is_try_lock_ = true;
  }
  /// Returns whether a try-lock failed because another client holds or awaits the lock.
  bool was_contended() const noexcept {
    return was_contended_;
  }
  /// Starts the acquisition. `held` is called at most once, on any thread, and not after `close`.
  void acquire(on_lock_held held);
  /// Like `acquire`, but runs `held` on the callback queue, where it may block.
  void acquire_with_user_callback(on_lock_held held);
  /// Waits for running callbacks, then releases the lock. Called by the public destructor.
  void close();
  result<void> release();
  void detach();

  bool is_held() const;
  fencing_token token() const;
  comparison still_held_comparison() const;
  result<revision> publish_value(std::string value) const;

private:
  struct resources {
    std::optional<quorate::lease> lease;
    std::optional<api::internal_watch> watch;
    on_lock_held on_held;
  };

  void on_lease_granted(result<quorate::lease> granted);
  void join_lock_queue(lease_id lease);
  /// Creates the queue entry, or queries its predecessor if the entry exists.
  void enqueue_or_find_predecessor();
  void on_store_reply(const client_side::client_reply& reply);
  /// Passes a reply to the queue entry. Requires `mutex_`.
  result<client_side::lock_queue_entry::next_step> apply_reply(
    const client_side::client_reply& reply);
  void run_acquisition_step(const client_side::lock_queue_entry::next_step& step);
  void on_acquired(revision from);
  void watch_key(const std::string& key, revision from);
  void on_watch_update(const result<watch_update>& x, std::uint64_t generation);
  void fail(const error& reason);
  /// Marks the lock as closed and returns its resources. Returns nullopt if it was closed already.
  std::optional<resources> take_resources();
  /// Returns the transaction that deletes this lock's key, or nullopt if no key can exist.
  std::optional<txn> make_erase_txn() const;
  /// Deletes the key without waiting, if the caller supplied the lease. Otherwise revoking the
  /// lock's lease deletes the key.
  void erase_key_in_background();
  result<void> erase_key_and_wait();

  const std::shared_ptr<client::state> client_;
  const std::string name_;
  const lock_options options_;
  const std::shared_ptr<api::callback_queue> callback_queue_;
  /// The caller's lease, if this process keeps it alive.
  const std::shared_ptr<const lease::state> supplied_lease_;
  bool is_try_lock_ = false;
  std::atomic<bool> was_contended_{false};

  mutable std::mutex mutex_; ///< Guards the members below.
  bool is_closed_ = false;
  bool is_detached_ = false;
  bool is_released_ = false;     ///< True once the cluster has confirmed a release.
  bool is_creating_key_ = false; ///< True while the request that creates the key is in flight.
  std::condition_variable key_request_completed_;
  bool is_key_in_doubt_ = false; ///< True if an attempt to create the key had an unknown outcome.
  resources resources_;
  std::optional<client_side::lock_queue_entry> queue_entry_; ///< Set once the lease is granted.
  fencing_token token_{};                                    ///< Set when the lock is held.
  /// Incremented for each new watch, so that updates from a replaced watch can be ignored.
  std::uint64_t watch_generation_ = 0;
};

} // namespace quorate
