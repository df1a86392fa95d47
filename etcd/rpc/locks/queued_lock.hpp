// A lock for a client of etcd, whose lease isn't kept alive here. It is the same lock as the
// store's client takes, so both kinds of clients exclude each other.
#pragma once

#include "etcd/rpc/call_context.hpp"
#include "etcd/rpc/outcome.hpp"

#include <quorate/lock.hpp>
#include <quorate/range.hpp>

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace quorate::etcd {

struct lock_request {
  std::string name;
  std::string value; ///< Of the own key.
  lease_id lease{};  ///< None: one of a minute, as with etcd.
};

struct lock_grant {
  std::string key;
  revision created{}; ///< Of the key.
  lease_id lease{};
  revision store_revision{}; ///< Of the store, when the key was found to hold the lock.
};

/// Thread safety: all methods may be called from any thread, and none of them waits.
class queued_lock : public std::enable_shared_from_this<queued_lock> {
public:
  using granted_callback = std::function<void(const outcome&, const lock_grant&)>;

  /// `on_granted` is called once, unless the lock is released before.
  queued_lock(client store, lock_request request, granted_callback on_granted);

  void start();
  /// The client has the response: the lock ends with its lease, or when its key is erased.
  void detach();
  /// The client has gone: its key is erased, also if it doesn't hold the lock yet.
  void release();

private:
  void enqueue(lease_id lease);
  void on_acquired(const result<fencing_token>& held);
  void on_key_found(const result<range_result>& found);
  std::optional<quorate::lock> take_lock();

  client client_;
  const lock_request request_;
  const granted_callback on_granted_;

  std::mutex mutex_; ///< Of what follows.
  lock_grant grant_;
  std::optional<quorate::lock> lock_;
  bool released_ = false;
};

} // namespace quorate::etcd
