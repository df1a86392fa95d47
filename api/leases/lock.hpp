// The state of a public lock: its lease, its place in the queue, and its watch.
#pragma once

#include "quorate/client.hpp"
#include "quorate/lock.hpp"
#include "api/callbacks/call_queue.hpp"
#include "api/facade.hpp"
#include "api/watches/watch.hpp"
#include "runtime/client/lock_queue_entry.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace quorate {

/// Exists from the request for the lock to its end. Until it is held, it watches the key before its
/// own in the queue; then its own, which somebody may erase.
///
/// Thread safety: all methods may be called from any thread. Nothing is called or destroyed under
/// the lock.
class lock::state : public std::enable_shared_from_this<lock::state> {
public:
  state(std::shared_ptr<client::state> owner, std::string name, lock_options options);

  /// To be called before `begin`: it is held at once or not at all.
  void try_only() noexcept {
    is_try_lock_ = true;
  }
  /// It was only tried, and somebody else has it or waits for it.
  bool is_occupied() const noexcept {
    return is_occupied_;
  }
  /// `held` is called once at most, on any thread; never if the user ends the lock before.
  void acquire(on_lock_held held);
  /// The same, with a callback of the user's.
  void acquire_with_user_callback(on_lock_held held);
  /// Ends the lock as a lease's destructor does.
  void close();
  result<void> release();
  void detach();

  bool held() const;
  fencing_token token() const;
  comparison still_held() const;
  result<revision> announce(std::string value) const;

private:
  struct resources {
    std::optional<quorate::lease> lease;
    std::optional<api::internal_watch> watch;
    on_lock_held held;
  };

  void on_lease_granted(result<quorate::lease> granted);
  void enqueue(lease_id lease);
  /// Enters the queue, or asks which entry is before.
  void enqueue_or_query();
  void handle(client_side::client_reply x);
  void run_step(const client_side::lock_queue_entry::next_step& step);
  void on_acquired(revision from);
  void watch_key(const std::string& key, revision from);
  void handle(const result<watch_update>& x, std::uint64_t generation);
  void fail(const error& reason);
  /// None: the lock has ended already.
  std::optional<resources> take_resources();
  /// Erases the key if the lease is the caller's: a lease of the lock's own takes the key with it.
  void erase_key(client::callback<void> done);

  const std::shared_ptr<client::state> client_;
  const std::string name_;
  const lock_options options_;
  const std::shared_ptr<api::callback_queue> callbacks_;
  bool is_try_lock_ = false;
  std::atomic<bool> is_occupied_{false};

  mutable std::mutex mutex_; ///< Guards what follows.
  bool is_closed_ = false;
  bool is_detached_ = false;
  resources resources_;
  std::optional<client_side::lock_queue_entry> entry_; ///< Since the lease was granted.
  fencing_token token_{};                              ///< Set when the lock is held.
  std::uint64_t watch_generation_ = 0; ///< Counts the watches; only the newest one matters.
};

} // namespace quorate
